// The files that one machine gets.
import { hash } from 'node:crypto'
import { memoizeWeakly } from '../../lib/data/memoize.js'
import { OverlayMap } from '../../lib/data/overlay-map.js'
import type { SourceFile } from './file-source.js'

/** The files of `common` or of `hosts/NAME` on a machine. */
export interface Tree {
  /** By the path within that directory. */
  readonly files: ReadonlyMap<string, SourceFile>
  /** Equal for trees with equal paths, contents and modes. */
  readonly identity: string
}

export interface HostFiles {
  /** Includes the files of the host's roles. */
  readonly common: Tree
  readonly own: Tree
}

/** By `common/PATH` or {@link ownPrefix}`PATH`: a string that is equal for an equal content and mode. */
export type FileStates = ReadonlyMap<string, string>

/** Stands for `hosts/NAME/`, so that the paths of different hosts can be compared. */
export const ownPrefix = 'hosts/*/'

export const stateOf = ({ hash, isProgram }: Pick<SourceFile, 'hash' | 'isProgram'>): string =>
  isProgram ? `${hash} x` : hash

export function treeOf(entries: Iterable<readonly [string, SourceFile]>): Tree {
  const files = new Map(entries)
  const lines = [...files].map(([path, file]) => `${path}\0${stateOf(file)}`)
  return { files, identity: hash('sha256', lines.sort().join('\0')) }
}

export const noFiles: HostFiles = { common: treeOf([]), own: treeOf([]) }

export const identityOf = ({ common, own }: HostFiles): string => `${common.identity} ${own.identity}`

/** Lists the files by their paths below the target. @param host its name, or `*` for the paths of {@link FileStates} */
export const entriesOf = ({ common, own }: HostFiles, host: string): readonly (readonly [string, SourceFile])[] => [
  ...[...common.files].map(([path, file]) => [`common/${path}`, file] as const),
  ...[...own.files].map(([path, file]) => [`hosts/${host}/${path}`, file] as const),
]

/** The reverse of {@link entriesOf}. */
export function fileAt({ common, own }: HostFiles, host: string, path: string): SourceFile | undefined {
  if (path.startsWith('common/')) return common.files.get(path.slice('common/'.length))
  const prefix = `hosts/${host}/`
  return path.startsWith(prefix) ? own.files.get(path.slice(prefix.length)) : undefined
}

const statesOfTrees = memoizeWeakly((common: Tree) =>
  memoizeWeakly(
    (own: Tree): FileStates => new Map(entriesOf({ common, own }, '*').map(([path, file]) => [path, stateOf(file)])),
  ),
)

export const statesOf = ({ common, own }: HostFiles): FileStates => statesOfTrees(common)(own)

export const differingPaths = (a: FileStates, b: FileStates): readonly string[] => OverlayMap.differingKeys(a, b)

/** Returns a path of {@link FileStates} as it is on a host. */
export const pathOn = (host: string, path: string): string =>
  path.startsWith(ownPrefix) ? `hosts/${host}/${path.slice(ownPrefix.length)}` : path
