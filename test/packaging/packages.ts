import fs from 'node:fs'
import path from 'node:path'

/** `npm test` makes the packages there before any test runs, unless it is told of a folder that has them already. */
const folder = process.env.MUSTER_PACKAGES ?? 'release'

/** The path of the package whose name ends so. @throws Error when there is none */
export function packageFile(ending: string): string {
  const name = fs.readdirSync(folder).find(one => one.endsWith(ending))
  if (name === undefined) throw new Error(`${folder} has no package *${ending}: make it with npm run package`)
  return path.resolve(folder, name)
}

/** Why a test of the arm64 package with this ending is skipped; false when the package exists. */
export const withoutArm64 = (ending: string): string | false =>
  !fs.readdirSync(folder).some(name => name.endsWith(ending))
  && 'there is no package for arm64: set MUSTER_NODE to an official build of Node.js for linux-arm64'
