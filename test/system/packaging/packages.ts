import fs from 'node:fs'
import path from 'node:path'

/** `npm test` builds the packages here before any test runs, unless MUSTER_PACKAGES names a folder that has them. */
const folder = process.env.MUSTER_PACKAGES ?? 'release'

/** Returns the path of the package whose name has this suffix. @throws Error if there is none */
export function packageFile(suffix: string): string {
  const name = fs.readdirSync(folder).find(one => one.endsWith(suffix))
  if (name === undefined) throw new Error(`${folder} has no package *${suffix}: make it with npm run package`)
  return path.resolve(folder, name)
}

/** The reason to skip a test of the arm64 package with this suffix; false if the package exists. */
export const withoutArm64 = (suffix: string): string | false =>
  !fs.readdirSync(folder).some(name => name.endsWith(suffix))
  && 'there is no package for arm64: set MUSTER_NODE to an official build of Node.js for linux-arm64'
