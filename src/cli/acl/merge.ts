import type { ParsedFlags } from '../../lib/process/flags.js'
import type { LinksJson } from '../../model/api/acl.js'
import type { Io } from '../output/io.js'
import { linkLists, templatedPolicies, type FlagLinks } from './link-flags.js'

/** The name of a link list that an update can append to or replace. */
export type LinkList = keyof FlagLinks

/**
 * Returns the links after an update: appends to the lists for which `appendsTo` is true and replaces the others. The
 * agent removes duplicates.
 */
export const mergedLinks = (
  before: LinksJson,
  specified: FlagLinks,
  appendsTo: (list: LinkList) => boolean,
): LinksJson =>
  Object.fromEntries(
    linkLists.map(list => [list, appendsTo(list) ? [...(before[list] ?? []), ...specified[list]] : specified[list]]),
  )

/** Applies `-replace-templated-policy` and then `-append-templated-policy` to the links of an update. */
export async function withTemplateUpdates(links: LinksJson, flags: ParsedFlags, io: Io): Promise<LinksJson> {
  const replacing = await templatedPolicies(flags, io, 'replace-')
  const base = replacing.length > 0 ? replacing : (links.TemplatedPolicies ?? [])
  return { ...links, TemplatedPolicies: [...base, ...(await templatedPolicies(flags, io, 'append-'))] }
}
