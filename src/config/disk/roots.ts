import path from 'node:path'
import { tryStat } from '../../lib/fs/file-signature.js'
import { identityOf, listPath, replacedAt, withName, type PathListing } from '../read/listing.js'
import type { ConfigFormat } from '../read/syntax/index.js'

/** A file or directory on the command line. */
export interface Root {
  /** As it was given. The paths of its files start with it. */
  readonly path: string
  readonly resolved: string
  /** Whether it counts as an empty directory until it is created. */
  readonly isOptional: boolean
  /** If it has an error, its files are those of the last listing without one. */
  readonly listing: PathListing
}

export const unlistedRoot = (given: string, isOptional: boolean): Root => ({
  path: given,
  resolved: path.resolve(given),
  isOptional,
  listing: { folder: false, files: [], linked: [], skipped: [] },
})

const absentDirectory: PathListing = { folder: true, files: [], linked: [], skipped: [] }

export const isFailingDirectory = ({ listing }: Root): boolean => listing.folder && listing.error !== undefined

/**
 * Lists a root again. It retains its files if it is missing or unreadable, so that an error never removes everything.
 * @param isRequested whether to accept an empty directory that has replaced one with files
 */
export function listRoot(root: Root, format: ConfigFormat | undefined, isRequested: boolean): Root {
  const before = root.listing
  const found = listPath(root.path, format)
  const isAbsent = root.isOptional && found.error?.code === 'missing' && (isRequested || before.files.length === 0)
  const now = isAbsent ? absentDirectory : found
  const isEmptied = now.folder && now.files.length === 0 && before.files.length > 0 && now.identity !== before.identity
  const error = now.error ?? (isEmptied && !isRequested ? replacedAt(root.path) : undefined)
  return { ...root, listing: error === undefined ? now : { ...before, error } }
}

/** Finds the root that covers a file, and the file's path below that root. */
export function locate(roots: readonly Root[], file: string): { root: Root; path: string } | undefined {
  const resolved = path.resolve(file)
  const root = roots.find(one => one.resolved === (one.listing.folder ? path.dirname(resolved) : resolved))
  return root && { root, path: root.listing.folder ? path.join(root.path, path.basename(resolved)) : root.path }
}

/**
 * Adds the changed names to the listings, without reading the directories. Returns undefined if the change may affect
 * other files.
 * @param known the files that the listings have, by path
 */
export function addNames(
  before: readonly Root[],
  changed: ReadonlySet<string>,
  known: ReadonlyMap<string, unknown>,
  format: ConfigFormat | undefined,
): readonly Root[] | undefined {
  if (mayOverlap(before)) return undefined
  const resolved = new Set([...changed].map(file => path.resolve(file)))
  if (before.some(root => (root.listing.folder && resolved.has(root.resolved)) || isReplaced(root))) return undefined
  let roots = before
  const added: string[] = []
  for (const file of resolved) {
    const found = locate(roots, file)
    if (found === undefined) return undefined
    if (known.has(found.path)) continue
    const { root } = found
    // The changed name may be part of a symbolic link's target.
    if (root.listing.linked.length > 0 || !root.listing.folder) return undefined
    const listing = withName(root.listing, root.path, path.basename(file), format)
    if (listing === undefined) return undefined
    roots = roots.with(roots.indexOf(root), { ...root, listing })
    added.push(found.path)
  }
  return differOnlyInCase(added, known) ? undefined : roots
}

/** A directory that was replaced, as by a link swap, is read as a whole, so that its two versions never mix. */
function isReplaced({ path: given, listing }: Root): boolean {
  if (listing.error !== undefined) return true
  const stats = tryStat(given)
  if (!listing.folder) return stats?.isFile() !== true
  return (stats && identityOf(stats)) !== listing.identity
}

/** After a rename that changes only the letter case, Windows and macOS find the file under both names. */
function differOnlyInCase(added: readonly string[], known: ReadonlyMap<string, unknown>): boolean {
  // If no file is found under another spelling, the letter case matters, and thousands of names need no comparison.
  if (!added.some(file => tryStat(withOtherCase(file)) !== undefined)) return false
  const inLowerCase = new Set(added.map(file => file.toLowerCase()))
  return [...known.keys()].some(file => inLowerCase.has(file.toLowerCase()))
}

function withOtherCase(file: string): string {
  const name = path.basename(file)
  return path.join(path.dirname(file), name === name.toLowerCase() ? name.toUpperCase() : name.toLowerCase())
}

/** Whether two roots may list the same file. */
export function mayOverlap(roots: readonly Root[]): boolean {
  const all = new Set(roots.map(({ resolved }) => resolved))
  return all.size < roots.length || roots.some(root => !root.listing.folder && all.has(path.dirname(root.resolved)))
}
