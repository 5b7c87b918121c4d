import { boolFlag, flagIsSet, type FlagSpec } from '../../lib/process/flags.js'
import type { TokenJson } from '../../model/api/acl.js'
import { grantFlags, hasNoLinks, linkLists, linksFromFlags, roleFlags, type FlagLinks } from './link-flags.js'
import { mergedLinks, withTemplateUpdates, type LinkList } from './merge.js'
import type { CommandContext } from './object-commands.js'

/** The flag that retains the existing entries of each link list. */
const mergeFlags: Readonly<Record<LinkList, string>> = {
  Policies: 'merge-policies',
  Roles: 'merge-roles',
  ServiceIdentities: 'merge-service-identities',
  NodeIdentities: 'merge-node-identities',
  TemplatedPolicies: 'merge-templated-policies',
}

const appendable = ['policy-id', 'policy-name', 'role-id', 'role-name', 'service-identity', 'node-identity']

export const mergeLinkFlags: readonly FlagSpec[] = Object.values(mergeFlags).map(name =>
  boolFlag(name, `keep the existing ${name.slice(6).replaceAll('-', ' ')}`),
)

export const appendLinkFlags: readonly FlagSpec[] = [...grantFlags, ...roleFlags]
  .filter(({ name }) => appendable.includes(name))
  .map(flag => ({ ...flag, name: `append-${flag.name}`, help: `${flag.help}; added to the existing ones` }))

/** Returns a token's links after `acl token update`. */
export async function linksAfter({ client, flags, io }: CommandContext, before: TokenJson): Promise<object> {
  const specified = await linksFromFlags(client, flags, io)
  const appended = await linksFromFlags(client, flags, io, 'append-')
  const isMerged = (list: LinkList): boolean => flagIsSet(flags, mergeFlags[list]) || appended[list].length > 0
  const isReplaced = (list: LinkList): boolean => specified[list].length > 0 && !isMerged(list)
  // As in Consul 1.10, replacing one kind of link drops the other kinds too.
  const replacesAll = flagIsSet(flags, 'no-merge') || (hasNoLinks(appended) && linkLists.some(isReplaced))
  const appendsTo = (list: LinkList): boolean => isMerged(list) || !(replacesAll || isReplaced(list))
  return withTemplateUpdates(mergedLinks(before, concatLinks(specified, appended), appendsTo), flags, io)
}

const concatLinks = (specified: FlagLinks, appended: FlagLinks): FlagLinks => ({
  Policies: [...specified.Policies, ...appended.Policies],
  Roles: [...specified.Roles, ...appended.Roles],
  ServiceIdentities: [...specified.ServiceIdentities, ...appended.ServiceIdentities],
  NodeIdentities: [...specified.NodeIdentities, ...appended.NodeIdentities],
  TemplatedPolicies: specified.TemplatedPolicies,
})
