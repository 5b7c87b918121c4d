import type { Base } from './types.js'

export interface Commit {
  readonly parents: readonly string[]
  readonly message: string
}

export interface History {
  /** By ID. It has the commit to deploy and the bases, and reaches back to where their histories join. */
  readonly commits: ReadonlyMap<string, Commit>
  /** Whether a commit gives each host the same files as the commit to deploy. */
  readonly hasSameFiles: (id: string) => boolean
}

/** Any line counts, because a squashed merge moves a trailer into the middle of the message. */
export const allowedRemovalsIn = (message: string): readonly string[] =>
  [...message.matchAll(/^[ \t]*Allow-Removal:(.*)$/gim)].flatMap(([, names = '']) => names.match(/[^\s,]+/g) ?? [])

/** Returns how each base relates to the commit to deploy. */
export function basesOf(commit: string, ids: readonly string[], history: History): ReadonlyMap<string, Base> {
  const contained = ancestorsOf(commit, history.commits)
  const allowing = [...contained]
    .map(id => ({ id, names: allowedRemovalsIn(history.commits.get(id)?.message ?? '') }))
    .filter(({ names }) => names.length > 0)
  const restored = ids.filter(history.hasSameFiles)
  const baseOf = (id: string): Base => {
    const ancestors = ancestorsOf(id, history.commits)
    return {
      id,
      subject: history.commits.get(id)?.message.split('\n')[0] ?? '',
      isContained: contained.has(id),
      isUnfinished: restored.some(earlier => earlier !== id && ancestors.has(earlier)),
      allowedRemovals: allowing.filter(one => !ancestors.has(one.id)).flatMap(({ names }) => names),
    }
  }
  return new Map(ids.map(id => [id, baseOf(id)]))
}

/** Returns the ancestors of a commit that a base lacks, the nearest first. */
export function commitsSince(base: string, commit: string, commits: History['commits']): readonly string[] {
  const known = ancestorsOf(base, commits)
  return [...ancestorsOf(commit, commits)].filter(id => id !== commit && !known.has(id))
}

/** Includes the commit itself. */
function ancestorsOf(id: string, commits: History['commits']): ReadonlySet<string> {
  const ancestors = new Set([id])
  for (const one of ancestors) for (const parent of commits.get(one)?.parents ?? []) ancestors.add(parent)
  return ancestors
}
