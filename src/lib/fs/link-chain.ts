import { lstatSync, readlinkSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { canonicalPath } from './paths.js'

/** A directory entry that affects how a path resolves. `directory` contains no symlinks. */
export interface LinkEntry {
  readonly directory: string
  readonly name: string
}

/**
 * The resolved path, and every entry whose replacement would change it. `real` is undefined if the path does not
 * resolve.
 */
export interface LinkChain {
  readonly real: string | undefined
  readonly entries: readonly LinkEntry[]
}

/** Maximum symlinks in one path, as in Linux. More counts as a loop. */
const maxLinks = 40

/**
 * Resolves a path through its symlinks, any of which may be replaced at any time (`ln -sfn`, or the `..data` link of a
 * mounted ConfigMap). Share `memo` between related calls, since paths in one directory have most components in common.
 */
export function followLinks(path: string, memo = new Map<string, LinkChain>(), links = 0): LinkChain {
  const absolute = resolve(path)
  const known = memo.get(absolute)
  if (known !== undefined) return known
  const chain = resolveChain(absolute, memo, links)
  memo.set(absolute, chain)
  return chain
}

/** The entries of a chain, and that of the file or directory to which it leads. */
export const entriesTo = ({ real, entries }: LinkChain): readonly LinkEntry[] =>
  real === undefined ? entries : [...entries, { directory: dirname(real), name: basename(real) }]

function resolveChain(path: string, memo: Map<string, LinkChain>, links: number): LinkChain {
  const parentPath = dirname(path)
  if (parentPath === path) return { real: path, entries: [] }
  const parent = followLinks(parentPath, memo, links)
  if (parent.real === undefined) return parent
  const entry = { directory: parent.real, name: basename(path) }
  const entryPath = join(entry.directory, entry.name)
  const target = linkTarget(entryPath)
  if (target === 'missing' || links >= maxLinks) return { real: undefined, entries: [...parent.entries, entry] }
  // Watches report names as they are stored, and libuv can abort on a directory that is given by its short name.
  if (target === 'no link') return { real: canonicalPath(entryPath), entries: parent.entries }
  const rest = followLinks(resolve(entry.directory, target.path), memo, links + 1)
  return { real: rest.real, entries: [...parent.entries, entry, ...rest.entries] }
}

function linkTarget(path: string): { readonly path: string } | 'no link' | 'missing' {
  try {
    const stat = lstatSync(path, { throwIfNoEntry: false })
    if (stat === undefined) return 'missing'
    return stat.isSymbolicLink() ? { path: readlinkSync(path) } : 'no link'
  } catch {
    // The link was just removed, or access is denied.
    return 'missing'
  }
}
