// @requires bash git git-history npm tar
import fs from 'node:fs'
import path from 'node:path'
import { run } from '../support/run.js'
import type { Release } from './releases.js'

/** Builds a release from the git history, once, and resolves with the path of its program. */
export async function buildRelease({ commit }: Release): Promise<string> {
  const directory = path.resolve('node_modules/.cache/releases', commit)
  const program = path.join(directory, 'dist/muster.js')
  const marker = path.join(directory, '.built')
  if (fs.existsSync(marker)) return program
  fs.mkdirSync(directory, { recursive: true })
  // The release gets its own dependencies. It finds the build tools, which take longest to install, in this checkout.
  const install = 'npm ci --omit=dev --prefer-offline --no-audit'
  const build = `git archive "$1" | tar -x -C "$2" && cd "$2" && ${install} && npm run build && touch "$3"`
  // Several tests can ask for a release at the same time.
  const bash = ['bash', '-o', 'pipefail', '-c', `test -e "$3" || { ${build}; }`, '-', commit, directory, marker]
  const { code, err } = await run('flock', [directory, ...bash], {
    timeout: 600_000,
  })
  if (code !== 0) throw new Error(`cannot build release ${commit} (is the clone shallow?): ${err}`)
  return program
}
