import fs from 'node:fs'
import path from 'node:path'
import { run } from '../support/run.js'

/** Every release, oldest first, with the data format that it writes. */
export const releases = [
  { commit: '4b75d01', format: 1, hasAcls: false },
  { commit: '690de368', format: 2, hasAcls: true },
  { commit: 'b2e9330c', format: 2, hasAcls: true },
] as const

export type Release = (typeof releases)[number]

/** The data directories, snapshot and expected contents of a format. */
export const fixtureOf = (format: number): string => path.resolve('test/fixtures/formats', String(format))

/** Builds a release from the git history, once, and resolves with the path of its program. */
export async function buildRelease({ commit }: Release): Promise<string> {
  const directory = path.resolve('node_modules/.cache/releases', commit)
  const program = path.join(directory, 'dist/muster.js')
  if (fs.existsSync(program)) return program
  fs.mkdirSync(directory, { recursive: true })
  const script = 'git archive "$1" | tar -x -C "$2" && cd "$2" && npm ci && npm run build'
  const { code, err } = await run('bash', ['-o', 'pipefail', '-c', script, '-', commit, directory], {
    timeout: 600_000,
  })
  if (code !== 0) throw new Error(`cannot build release ${commit} (is the clone shallow?): ${err}`)
  return program
}
