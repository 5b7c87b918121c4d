import { unexpected } from '../../api-client/response.js'
import type { AgentClient } from '../../api-client/types.js'
import { readRules, readStoredRules, ruleText } from '../../policy/index.js'
import { anonymousAccessor, reservedPrefix } from '../../model/acl/access.js'
import { nameVariable, tokenSecrets } from '../index.js'
import { text } from '../../lib/json/lenient.js'
import { MusterError, unlessThrows } from '../../lib/errors.js'
import { fieldsOf, objectsOf, sameData, without, type Fields } from '../../lib/data/plain-data.js'
import { contentOf, withoutUnsupported } from './content.js'
import type { ImportItem, ImportKind, ImportReadContext } from './types.js'
import { meansUnknownToken } from '../../model/api/error-texts.js'

/*
 * Imports ACL objects. Links are by name because each cluster assigns its own IDs. Tokens keep their accessor and
 * secret.
 */

const rows = async (client: AgentClient, path: string): Promise<readonly Fields[]> =>
  (await client.get<readonly Fields[] | null>(path)) ?? []

/** Whether a policy is built into every cluster. */
export const isBuiltin = ({ ID, Name }: Fields): boolean =>
  text(ID).startsWith(reservedPrefix) || text(Name).startsWith('builtin/')

/** A built-in policy can be renamed, but has the same ID in every cluster. */
const portableLinks = (links: unknown): readonly Fields[] =>
  objectsOf(links).map(({ ID, Name }) => (text(ID).startsWith(reservedPrefix) ? { ID } : { Name }))

/** Consul versions store links and identities in different orders, and 1.21 stores some in a random order. */
const unordered = (fields: Fields): Fields =>
  Object.fromEntries(
    Object.entries(fields).map(([name, value]) => [
      name,
      Array.isArray(value) ? value.map(one => JSON.stringify(one)).sort() : value,
    ]),
  )

const sameGrants = (a: Fields, b: Fields): boolean => sameData(unordered(a), unordered(b))

/** Returns an object with its links by name, and its templated policies in the form that both sides accept. */
const linked = (fields: Fields): Fields =>
  contentOf({
    ...fields,
    Policies: portableLinks(fields.Policies),
    Roles: portableLinks(fields.Roles),
    TemplatedPolicies: objectsOf(fields.TemplatedPolicies).map(({ TemplateName, TemplateVariables, Datacenters }) => ({
      TemplateName,
      TemplateVariables: { Name: nameVariable(TemplateVariables) },
      Datacenters,
    })),
  })

/** Creates an object of a kind that has IDs, or replaces the one that has its name. */
const writeById =
  (path: string): ImportKind['write'] =>
  async (client, { content }, existing) => {
    if (existing === undefined) await client.put(path, {}, content)
    else await client.put(`${path}/${existing.id}`, {}, { ...content, ID: existing.id })
  }

const parsed = (parse: typeof readRules, rules: string): ReturnType<typeof readRules> | undefined =>
  unlessThrows(() => parse(rules))

/** Rewrites stored rules that muster would reject in a new policy. Undefined if they are valid or cannot be parsed. */
const rewrittenRules = (rules: string): string | undefined =>
  parsed(readRules, rules) === undefined
    ? parsed(readStoredRules, rules)
        ?.map(rule => `${ruleText(rule)}\n`)
        .join('')
    : undefined

const policies: ImportKind = {
  title: 'policies',
  read: async ({ client, skipped }) => {
    const listed = (await rows(client, '/v1/acl/policies')).filter(policy => !isBuiltin(policy))
    const items: ImportItem[] = []
    for (const { ID } of listed) {
      const policy = await client.get<Fields>(`/v1/acl/policy/${text(ID)}`)
      const Rules = rewrittenRules(text(policy.Rules))
      if (Rules !== undefined)
        skipped.add('policy text', 'its effective rules are copied, without repeats and comments', text(policy.Name))
      const content = contentOf({ ...without(policy, 'ID'), ...(Rules !== undefined && { Rules }) })
      items.push({ name: text(policy.Name), id: text(ID), content })
    }
    return items
  },
  write: writeById('/v1/acl/policy'),
}

const roles: ImportKind = {
  title: 'roles',
  isCurrent: sameGrants,
  read: async ({ client }) =>
    (await rows(client, '/v1/acl/roles')).map(role => ({
      name: text(role.Name),
      id: text(role.ID),
      content: linked(without(role, 'ID')),
    })),
  write: writeById('/v1/acl/role'),
}

const authMethods: ImportKind = {
  title: 'auth methods',
  read: async ({ client, skipped }) => {
    const items: ImportItem[] = []
    for (const { Name } of await rows(client, '/v1/acl/auth-methods')) {
      const name = text(Name)
      const method = await client.get<Fields>(`/v1/acl/auth-method/${encodeURIComponent(name)}`)
      items.push({ name, id: name, content: contentOf(withoutUnsupported(method, 'TokenNameFormat', skipped, name)) })
    }
    return items
  },
  write: async (client, { name, content }, existing) => {
    const path = existing === undefined ? '' : `/${encodeURIComponent(name)}`
    await client.put(`/v1/acl/auth-method${path}`, {}, content)
  },
}

/** Binding rules have no names, so they are matched by content. */
export const bindingRuleName = ({ AuthMethod, BindType, BindName, BindVars, Selector }: Fields): string =>
  [AuthMethod, BindType, BindName, nameVariable(BindVars), Selector].map(text).filter(Boolean).join(' ')

const bindingRules: ImportKind = {
  title: 'binding rules',
  read: async ({ client }) =>
    (await rows(client, '/v1/acl/binding-rules')).map(rule => ({
      name: bindingRuleName(rule),
      id: text(rule.ID),
      content: contentOf({ ...without(rule, 'ID'), BindVars: { Name: nameVariable(rule.BindVars) } }),
    })),
  write: writeById('/v1/acl/binding-rule'),
}

/** Returns why a token cannot be imported, or undefined if it can. */
function skipReason({ AuthMethod, ExpirationTime, Rules, Legacy }: Fields, now: number): string | undefined {
  if (text(AuthMethod) !== '') return 'created by login: its holder logs in again'
  if (text(ExpirationTime) !== '' && Date.parse(text(ExpirationTime)) <= now) return 'expired'
  if (Legacy === true || text(Rules) !== '')
    return 'legacy token with embedded rules: use "snapshot restore", or give it a policy'
  return undefined
}

/** Resolves with undefined if the token has expired or was deleted since it was listed, as login tokens often are. */
async function readToken(client: AgentClient, accessor: string): Promise<Fields | undefined> {
  const response = await client.request('GET', `/v1/acl/token/${accessor}`)
  if (response.status === 200) return fieldsOf(JSON.parse(response.body))
  if (response.status === 404 || (response.status === 403 && meansUnknownToken(response.body))) return undefined
  throw unexpected(response)
}

async function readTokens({ client, skipped, now }: ImportReadContext): Promise<readonly ImportItem[]> {
  const items: ImportItem[] = []
  for (const { AccessorID } of await rows(client, '/v1/acl/tokens')) {
    const accessor = text(AccessorID)
    // Consul's leader assigns the accessor IDs of legacy tokens in the background. Until then, they cannot be read.
    if (accessor === '') {
      skipped.add('token', 'legacy token without an accessor ID: use "snapshot restore", or import again later')
      continue
    }
    const found = await readToken(client, accessor)
    if (found === undefined) continue
    const token = withoutUnsupported(found, 'Name', skipped, accessor)
    const reason = skipReason(token, now)
    if (reason !== undefined) {
      skipped.add('token', reason, accessor)
      continue
    }
    if (text(token.SecretID) === '' || token.SecretID === '<hidden>') throw hiddenSecrets()
    const known = accessor === anonymousAccessor ? ['SecretID'] : []
    // Normalize the time because clusters store it with different precision.
    const expires = text(token.ExpirationTime)
    const ExpirationTime = expires === '' ? undefined : new Date(expires).toISOString()
    items.push({
      name: accessor,
      id: accessor,
      content: linked({ ...without(token, 'CreateTime', 'ExpirationTTL', ...known), ExpirationTime }),
    })
  }
  return items
}

const hiddenSecrets = (): MusterError =>
  new MusterError('CLI_ANSWER', 'the secrets of tokens are hidden', {
    status: 403,
    hint: 'use a token with acl = "write", or for -prune a management token',
  })

export const isManagement = ({ Policies }: Fields): boolean =>
  objectsOf(Policies).some(({ ID }) => ID === `${reservedPrefix}01`)

const tokens: ImportKind = {
  title: 'tokens',
  read: readTokens,
  isCurrent: sameGrants,
  reveals: () => [tokenSecrets],
  // Two clusters with the same initial management secret each chose an accessor for it.
  isEquivalent: ({ content: desired }, { content: present }) =>
    desired.SecretID !== undefined
    && desired.SecretID === present.SecretID
    && ((isManagement(desired) && isManagement(present))
      || sameGrants(without(desired, 'AccessorID', 'Description'), without(present, 'AccessorID', 'Description'))),
  write: async (client, { name, content }, existing) => {
    // The expiration time cannot be updated, and clusters store it with different precision, so omit it.
    const isUnchanged = existing?.content.ExpirationTime === content.ExpirationTime
    const desired = isUnchanged ? without(content, 'ExpirationTime') : content
    await client.put(existing === undefined ? '/v1/acl/token' : `/v1/acl/token/${name}`, {}, desired)
  },
}

/** In dependency order. */
export const accessKinds: readonly ImportKind[] = [policies, roles, authMethods, bindingRules, tokens]

/** Whether the client's token can read everything. */
export async function canReadAll(client: AgentClient): Promise<boolean> {
  const response = await client.request('GET', '/v1/acl/token/self')
  // 401 means that ACLs are disabled.
  if (response.status !== 200) return response.status === 401
  return isManagement(fieldsOf(JSON.parse(response.body)))
}
