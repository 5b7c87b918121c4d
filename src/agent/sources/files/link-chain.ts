import { lstatSync, readlinkSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'

/** A directory entry that affects how a path resolves. `directory` contains no symlinks. */
export interface LinkEntry {
  readonly directory: string
  readonly name: string
}

/**
 * The resolved path, and every entry whose replacement would change it. `real` is undefined if the path does not
 * resolve.
 */
export interface Chain {
  readonly real: string | undefined
  readonly holders: readonly LinkEntry[]
}

/** Maximum symlinks in one path, as in Linux. More counts as a loop. */
const maxLinks = 40

/**
 * Resolves a path through its symlinks, any of which may be replaced at any time (`ln -sfn`, or the `..data` link of a
 * mounted ConfigMap). Share `memo` between related calls, since paths in one directory have most components in common.
 */
export function followLinks(path: string, memo = new Map<string, Chain>(), links = 0): Chain {
  const absolute = resolve(path)
  const known = memo.get(absolute)
  if (known !== undefined) return known
  const chain = follow(absolute, memo, links)
  memo.set(absolute, chain)
  return chain
}

function follow(path: string, memo: Map<string, Chain>, links: number): Chain {
  const parentPath = dirname(path)
  if (parentPath === path) return { real: path, holders: [] }
  const parent = followLinks(parentPath, memo, links)
  if (parent.real === undefined) return parent
  const holder = { directory: parent.real, name: basename(path) }
  const here = join(holder.directory, holder.name)
  const target = linkTarget(here)
  if (target === 'missing' || links >= maxLinks) return { real: undefined, holders: [...parent.holders, holder] }
  if (target === 'no link') return { real: here, holders: parent.holders }
  const rest = followLinks(resolve(holder.directory, target.path), memo, links + 1)
  return { real: rest.real, holders: [...parent.holders, holder, ...rest.holders] }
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
