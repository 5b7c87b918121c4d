import { mapReusing, MemoList, type ListMemo, type Mapped } from '../../lib/data/memo-list.js'
import { OverlayMap } from '../../lib/data/overlay-map.js'
import { combine } from '../combine/combine.js'
import { contributionOf } from '../combine/contribution.js'
import { recombine, type Combination } from '../combine/recombine.js'
import { entriesOf } from '../complete/entries.js'
import type { Disk } from '../disk/disk.js'
import type { DiskFile } from '../disk/read-file.js'
import type { Combine } from './conflicts/resolve-conflicts.js'
import { currentFile, type CurrentFile } from './current-file.js'
import type { Memory } from './memory.js'
import type { ContributionOf } from './versions.js'
import { memoizeWeakly } from '../../lib/data/memoize.js'

/** The pure functions that are too slow to repeat for each of thousands of unchanged files. */
export interface Computations {
  readonly list: <Item>(items: readonly Item[]) => MemoList<Item>
  readonly currentFiles: (disk: Disk, known: Memory['files']) => MemoList<CurrentFile>
  readonly contributions: (checkOutputMaxSize: number) => ContributionOf
  readonly combine: Combine
}

export const uncached: Computations = {
  list: items => new MemoList(items),
  currentFiles: (disk, known) => new MemoList(disk.files.map(file => currentFile(file, known))),
  contributions: checkOutputMaxSize => content =>
    contributionOf(content.file, content, entriesOf(content, { checkOutputMaxSize })),
  combine,
}

/** Returns the same functions with caches. Their results are equal, except for the order of the keys in maps. */
export function cached(): Computations {
  const memo: ListMemo = new WeakMap()
  let lastContributions: { readonly size: number; readonly compute: ContributionOf } | undefined
  let lastCombination: Combination | undefined
  return {
    list: items => new MemoList(items, memo),
    currentFiles: cachedCurrentFiles(memo),
    contributions(size) {
      if (lastContributions?.size !== size)
        lastContributions = { size, compute: memoizeWeakly(uncached.contributions(size)) }
      return lastContributions.compute
    },
    combine(versions, rules) {
      const result = recombine(lastCombination, versions, rules) ?? combine(versions, rules)
      const { scriptsAllowed, settings } = rules
      if (result.problems.length === 0)
        lastCombination = { ...result, contributions: versions, scriptsAllowed, settings }
      return result
    },
  }
}

/** With more changes to the memory than this, finding each of them in the list takes longer than making a new list. */
const maxOutdated = 100

function cachedCurrentFiles(memo: ListMemo): Computations['currentFiles'] {
  let last: Mapped<DiskFile, CurrentFile> = { items: [], results: [] }
  let lastKnown: Memory['files'] = new Map()
  return ({ files, byPath }, known) => {
    const outdated = OverlayMap.differingKeys(lastKnown, known).flatMap(path => byPath.get(path) ?? [])
    const compute = (file: DiskFile): CurrentFile => currentFile(file, known)
    const reuses = outdated.length <= maxOutdated
    const results = reuses ? mapReusing(files, last, compute) : files.map(compute)
    if (reuses) for (const file of outdated) results[files.indexOf(file)] = compute(file)
    last = { items: files, results }
    lastKnown = known
    return new MemoList(results, memo)
  }
}
