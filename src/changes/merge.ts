import type { ChangeEntry } from '../model/changes.js'
import { compareText } from '../lib/text/text-order.js'
import { entryKey } from './entry.js'

/** Revisions order the writes of different servers exactly, even if their clocks differ. */
const isBefore = (a: ChangeEntry, b: ChangeEntry): boolean =>
  a.Index !== undefined && b.Index !== undefined && a.Index !== b.Index ? a.Index < b.Index : a.Time < b.Time

/** Merges lists that are each in order, oldest first. */
export const mergeEntries = (lists: readonly (readonly ChangeEntry[])[]): readonly ChangeEntry[] =>
  lists.reduce((left, right) => {
    const merged: ChangeEntry[] = []
    let at = 0
    for (const entry of left) {
      for (let next = right[at]; next !== undefined && isBefore(next, entry); next = right[++at]) merged.push(next)
      merged.push(entry)
    }
    return merged.concat(right.slice(at))
  }, [])

/** Merges the results of several servers. Of their timeouts, it retains the one from which no entry is skipped. */
export function mergeResults(lists: readonly (readonly ChangeEntry[])[]): readonly ChangeEntry[] {
  const entries = mergeEntries(withoutDuplicates(lists))
  const [latest] = entries.filter(({ TimedOut }) => TimedOut).sort((a, b) => compareText(b.Time, a.Time))
  return entries.filter(entry => entry.TimedOut === undefined || entry === latest)
}

/** Removes from each list what an earlier list has. Two servers may both search a file while its copy moves. */
function withoutDuplicates(lists: readonly (readonly ChangeEntry[])[]): readonly (readonly ChangeEntry[])[] {
  const firstList = new Map<string, number>()
  return lists.map((list, at) =>
    list.filter(entry => {
      const key = entryKey(entry)
      if (!firstList.has(key)) firstList.set(key, at)
      return firstList.get(key) === at
    }),
  )
}
