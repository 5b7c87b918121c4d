import { linkLists, type FlagLinks } from './link-flags.js'
import type { Links } from './objects.js'

/** The name of a link list that an update can append to or replace. */
export type LinkList = keyof FlagLinks

/**
 * Returns the links after an update: appends to the lists for which `isKept` is true and replaces the others. The agent
 * removes duplicates.
 */
export const mergedLinks = (before: Links, given: FlagLinks, isKept: (list: LinkList) => boolean): Links =>
  Object.fromEntries(
    linkLists.map(list => [list, isKept(list) ? [...(before[list] ?? []), ...given[list]] : given[list]]),
  )
