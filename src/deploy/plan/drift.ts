// Compares the manifest of a host with commits.
import { memoizeWeakly } from '../../lib/data/memoize.js'
import { isRsyncTemporary, type Manifest } from '../../model/manifest.js'
import {
  differingPaths,
  ownPrefix,
  pathOn,
  stateOf,
  statesOf,
  type FileStates,
  type HostFiles,
} from '../layout/host-files.js'
import type { DriftedFile } from './types.js'

/** What a machine has on its disk. */
export class Disk {
  readonly manifest: Manifest
  readonly #states: FileStates

  constructor(manifest: Manifest) {
    const own = `hosts/${manifest.Host}/`
    this.manifest = manifest
    this.#states = new Map(
      manifest.Files.map(({ Path, Hash, Executable }) => [
        Path.startsWith(own) ? ownPrefix + Path.slice(own.length) : Path,
        Hash === '' ? '' : stateOf({ hash: Hash, isProgram: Executable }),
      ]),
    )
  }

  /** Returns the paths at which the machine has something else than these files. */
  readonly differenceFrom = memoizeWeakly((files: HostFiles): readonly string[] => {
    const wanted = statesOf(files)
    const isListed = (path: string): boolean =>
      !isRsyncTemporary(path) && (this.manifest.LoadsCommon || path.startsWith(ownPrefix))
    const isSame = (path: string): boolean => this.#states.get(path) === this.#comparable(wanted.get(path))
    return differingPaths(this.#states, wanted).filter(path => isListed(path) && !isSame(path))
  })

  /**
   * Returns the files that differ from both commits. There are none while a copy has not ended.
   * @param named the files of the commit in `REVISION`; no files if that names no commit
   */
  drift(named: HostFiles, wanted: HostFiles): readonly DriftedFile[] {
    if (this.manifest.Revision === '') return []
    const changed = this.differenceFrom(named)
    if (changed.length === 0) return []
    const unwanted = new Set(this.differenceFrom(wanted))
    const committed = new Set([...statesOf(named).keys(), ...statesOf(wanted).keys()])
    const kindOf = (path: string): DriftedFile['kind'] => {
      const state = this.#states.get(path)
      if (state === undefined) return 'deleted'
      if (state === '') return 'unreadable'
      return committed.has(path) ? 'edited' : 'added'
    }
    return changed
      .filter(path => unwanted.has(path))
      .map(path => ({ path: pathOn(this.manifest.Host, path), kind: kindOf(path) }))
  }

  /** Whether two scans have found the same files. */
  equals(other: Disk): boolean {
    return differingPaths(this.#states, other.#states).length === 0
  }

  /** Windows has no executable bit. */
  #comparable(state: string | undefined): string | undefined {
    return this.manifest.Directory.startsWith('/') ? state : state?.replace(/ x$/, '')
  }
}
