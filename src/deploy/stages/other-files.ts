// Compares the files that a host receives but does not load as configuration, such as scripts.
import path from 'node:path'
import { tryStat } from '../../lib/fs/file-signature.js'
import { tryListFolder } from '../../lib/fs/folder.js'
import { canonicalPath } from '../../lib/fs/paths.js'
import {
  differingKeys,
  fileDigest,
  isConfigFile,
  revisionFileName,
  type PlanTarget,
  type Side,
} from '../../config/index.js'

/** The digest and the executable bit of each file, by its path relative to OLD or NEW. */
type Listing = readonly (readonly [file: string, state: string])[]

const executableBit = 0o100

/** Reads each shared directory once for all hosts. */
export class OtherFiles {
  readonly #shared = new Map<string, Listing>()

  /** Returns the files that differ, appear or disappear, relative to OLD and NEW. */
  changedFor({ before, after }: PlanTarget): readonly string[] {
    return differingKeys(this.#filesOf(before), this.#filesOf(after))
  }

  #filesOf({ root, paths }: Side): ReadonlyMap<string, string> {
    const own = paths.at(-1)
    if (own === undefined) return new Map()
    const list = (directory: string): Listing =>
      [...walk(directory, path.dirname(own), [])].map(([file, state]) => [path.relative(root, file), state])
    const shared = paths.slice(0, -1).flatMap(directory => {
      const listing = this.#shared.get(directory) ?? list(directory)
      this.#shared.set(directory, listing)
      return listing
    })
    return new Map([...shared, ...list(own)])
  }
}

/**
 * Follows symbolic links, as the agent does.
 * @param hosts the directory of all hosts, which is skipped if a shared directory contains it
 */
function* walk(directory: string, hosts: string, ancestors: readonly string[]): Generator<Listing[number]> {
  const real = canonicalPath(directory)
  if (ancestors.includes(real)) return
  for (const name of tryListFolder(directory)) {
    const file = path.join(directory, name)
    if (name === '.git' || file === hosts) continue
    const stats = tryStat(file)
    const isReadByAgent = ancestors.length === 0 && (isConfigFile(name) || name === revisionFileName)
    if (stats?.isDirectory() === true) yield* walk(file, hosts, [...ancestors, real])
    else if (!isReadByAgent) yield [file, `${fileDigest(file)} ${(stats?.mode ?? 0) & executableBit}`]
  }
}
