import fs from 'node:fs'
import path from 'node:path'
import { run } from './run.js'

/**
 * Returns a folder with programs that Debian does not package: a PATH entry that has all of them, or else a cached
 * `micromamba` install from conda-forge.
 *
 * @param name the name of the cache directory
 * @returns undefined if the programs are not available
 */
export async function folderWith(
  name: string,
  programs: readonly string[],
  packages: readonly string[] = programs,
): Promise<string | undefined> {
  const installed = path.resolve('node_modules/.cache/muster', name)
  const folders = [...(process.env.PATH ?? '').split(':'), `${installed}/bin`]
  const found = (): string | undefined =>
    folders.find(folder => programs.every(program => fs.existsSync(path.join(folder, program))))
  if (found() !== undefined) return found()
  const args = ['create', '-y', '-p', installed, '-c', 'conda-forge', ...packages]
  await run('micromamba', args, { timeout: 600_000 }).catch(() => undefined)
  return found()
}
