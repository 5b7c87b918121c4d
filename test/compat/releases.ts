import fs from 'node:fs'
import path from 'node:path'
import { run } from '../support/run.js'

/** Every release, oldest first, with the data format that it writes. */
export const releases = [
  { version: '0.1.0', format: 1, commit: '4b75d01', hasAcls: false },
  { version: '0.1.0', format: 2, commit: '690de368', hasAcls: true },
  { version: '0.2.0', format: 2, commit: 'b2e9330c', hasAcls: true },
  { version: '0.3.0', format: 2, commit: '1f02a4f7', hasAcls: true },
  { version: '0.4.0', format: 2, commit: 'c6a2e0ca', hasAcls: true },
] as const

export type Release = (typeof releases)[number]

/** Two releases have the version 0.1.0, so the name includes the format. */
export const nameOf = ({ version, format }: Release): string => `${version}-format-${format}`

/** Whether a release has this version or a later one. */
export const isAtLeast = ({ version }: Release, first: Release['version']): boolean =>
  version.localeCompare(first, 'en', { numeric: true }) >= 0

/** The data directories and the snapshot that a release wrote, and their expected contents. */
export const fixtureOf = (release: Release): string => path.resolve('test/fixtures/formats', nameOf(release))

/** Builds a release from the git history, once, and resolves with the path of its program. */
export async function buildRelease({ commit }: Release): Promise<string> {
  const directory = path.resolve('node_modules/.cache/releases', commit)
  const program = path.join(directory, 'dist/muster.js')
  if (fs.existsSync(program)) return program
  fs.mkdirSync(directory, { recursive: true })
  // The release gets its own dependencies. It finds the build tools, which take longest to install, in this checkout.
  const install = 'npm ci --omit=dev --prefer-offline --no-audit'
  const script = `git archive "$1" | tar -x -C "$2" && cd "$2" && ${install} && npm run build`
  const { code, err } = await run('bash', ['-o', 'pipefail', '-c', script, '-', commit, directory], {
    timeout: 600_000,
  })
  if (code !== 0) throw new Error(`cannot build release ${commit} (is the clone shallow?): ${err}`)
  return program
}
