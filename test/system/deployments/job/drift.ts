/** Which files a deployment must not overwrite without consent. */
import { differingPaths, type Files } from './disks.js'
import type { Host } from './repository.js'

export interface Drift {
  readonly Host: Host
  readonly Path: string
  readonly Kind: string
}

/** What a run finds on a host, and what it is to leave there. */
export interface HostFiles {
  readonly host: Host
  readonly onDisk: Files
  /** The content of `REVISION`, or undefined if there is no such file. */
  readonly revision: string | undefined
  /** The host's files in the commit that `revision` names. */
  readonly base: Files | undefined
  readonly target: Files
}

export function driftOf({ host, onDisk, revision, base, target }: HostFiles): readonly Drift[] {
  if (revision === '') return []
  const isByHand = (name: string): boolean =>
    base === undefined ? onDisk.has(name) : differingPaths(onDisk, base).includes(name)
  const kindOf = (name: string): string => {
    if (!onDisk.has(name)) return 'deleted'
    return (base ?? target).has(name) ? 'edited' : 'added'
  }
  return differingPaths(onDisk, target)
    .filter(isByHand)
    .map(name => ({ Host: host, Path: name, Kind: kindOf(name) }))
}

export const describeDrift = (drift: readonly Drift[]): string =>
  `[${drift
    .map(({ Host, Path, Kind }) => `${Host}: ${Path} ${Kind}`)
    .sort()
    .join(', ')}]`
