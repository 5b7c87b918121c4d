// What an operator has added to an agent token, and its replacement must therefore get too.
import { filesPolicy } from '../../model/acl/agent-token-names.js'
import type { LinksJson } from '../../model/api/acl.js'
import { itemName } from './dropped.js'
import { linkLists } from './link-flags.js'
import type { LinkList } from './merge.js'

const nouns: Readonly<Record<LinkList, string>> = {
  Policies: 'policy',
  Roles: 'role',
  ServiceIdentities: 'service identity',
  NodeIdentities: 'node identity',
  TemplatedPolicies: 'templated policy',
}

const describe = (list: LinkList, link: object): string => `${nouns[list]} ${itemName(link)}`

/** Returns the usual links of a token with those that the previous token had besides, and describes the latter. */
export function withAddedLinks(
  usual: LinksJson,
  previous: LinksJson = {},
): { links: LinksJson; added: readonly string[] } {
  const links: Partial<Record<LinkList, readonly object[]>> = {}
  const added: string[] = []
  for (const list of linkLists) {
    const own: readonly object[] = usual[list] ?? []
    // The shared policy would lift a limit to some services.
    const known = new Set([...own.map(link => describe(list, link)), describe('Policies', filesPolicy)])
    const others = (previous[list] ?? []).filter(link => !known.has(describe(list, link)))
    if (own.length + others.length > 0) links[list] = [...own, ...others]
    added.push(...others.map(link => describe(list, link)))
  }
  return { links: links as LinksJson, added }
}
