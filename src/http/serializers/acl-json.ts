import type {
  TokenJson,
  PolicyJson,
  RoleJson,
  AuthMethodJson,
  BindingRuleJson,
  PolicyTemplateJson,
} from '../../model/api/acl.js'
import type { DeclaredAclKind, PolicyTemplate } from '../../policy/index.js'
import {
  contentHash,
  declaredLocation,
  linksOf,
  type AuthMethod,
  type BindingRule,
  type CatalogReads,
  type Grants,
  type Policy,
  type Role,
  type Token,
} from '../../catalog/index.js'
import type { ConsulVersion } from '../../consul-version.js'
import { formatDuration } from '../../lib/time/duration.js'

/** Lookups for policy and role names, and for the file positions of declared objects. */
export type LinkNames = Pick<CatalogReads, 'policies' | 'roles' | 'aclOrigins'>

type Origins = Pick<CatalogReads, 'aclOrigins'>

/**
 * The file position that declares an object. Omitted for objects created through the API, so they match Consul's
 * format.
 */
function originJson(state: Origins, kind: DeclaredAclKind, id: string) {
  const location = declaredLocation(state, kind, id)
  return location === undefined ? {} : { Origin: location }
}

/** Replaces a secret for callers that have only read access. */
const hidden = '<hidden>'

/** Formats epoch milliseconds as Go does. Tokens that predate timestamps have 0, which becomes Go's zero time. */
export const time = (at: number): string => (at === 0 ? '0001-01-01T00:00:00Z' : new Date(at).toISOString())

const links = (ids: readonly string[], table: Parameters<typeof linksOf>[1]) =>
  linksOf(ids, table).map(({ id, name }) => ({ ID: id, Name: name }))

/** Omits the field if the list is empty. */
const optionalList = <Key extends string, Item>(key: Key, items: readonly Item[]) =>
  (items.length === 0 ? {} : { [key]: items }) as Readonly<Partial<Record<Key, readonly Item[]>>>

const datacenters = (list: readonly string[]) => optionalList('Datacenters', list)

function grantsJson(
  { policies, serviceIdentities, nodeIdentities, templatedPolicies }: Grants,
  names: LinkNames,
  roles: readonly string[],
  { nameVariable }: ConsulVersion,
) {
  return {
    ...optionalList('Policies', links(policies, names.policies)),
    ...optionalList('Roles', links(roles, names.roles)),
    ...optionalList(
      'ServiceIdentities',
      serviceIdentities.map(one => ({ ServiceName: one.service, ...datacenters(one.datacenters) })),
    ),
    ...optionalList(
      'NodeIdentities',
      nodeIdentities.map(one => ({ NodeName: one.node, Datacenter: one.datacenter })),
    ),
    ...optionalList(
      'TemplatedPolicies',
      templatedPolicies.map(one => ({
        TemplateName: one.template,
        ...(one.name !== '' && { TemplateVariables: { [nameVariable]: one.name } }),
        ...datacenters(one.datacenters),
      })),
    ),
  }
}

const indexes = ({ created, modified }: { readonly created: number; readonly modified: number }) => ({
  CreateIndex: created,
  ModifyIndex: modified,
})

export const tokenJson = (token: Token, names: LinkNames, showsSecret: boolean, consul: ConsulVersion): TokenJson => ({
  AccessorID: token.accessor,
  SecretID: showsSecret ? token.secret : hidden,
  Description: token.description,
  ...grantsJson(token, names, token.roles, consul),
  Local: token.local,
  ...(token.boundNode !== undefined && { BoundNode: token.boundNode }),
  ...(token.boundDatacenter !== undefined && { BoundDatacenter: token.boundDatacenter }),
  ...(token.login !== undefined && { AuthMethod: token.login.method }),
  ...(token.expirationTime !== undefined && { ExpirationTime: time(token.expirationTime) }),
  CreateTime: time(token.createTime),
  ...(token.rules !== '' && { Rules: token.rules }),
  ...originJson(names, 'token', token.accessor),
  Hash: contentHash(token),
  ...indexes(token),
})

/** List form of a token: a legacy token is flagged and its rules are omitted. */
export function tokenStubJson(token: Token, names: LinkNames, showsSecret: boolean, consul: ConsulVersion): TokenJson {
  const { Rules: rules, ...stub } = tokenJson(token, names, showsSecret, consul)
  return rules === undefined ? stub : { ...stub, Legacy: true }
}

export const policyJson = (policy: Policy, state: Origins): PolicyJson => ({
  ID: policy.id,
  Name: policy.name,
  Description: policy.description,
  Rules: policy.rules,
  ...datacenters(policy.datacenters),
  ...originJson(state, 'policy', policy.id),
  Hash: contentHash(policy),
  ...indexes(policy),
})

/** List form of a policy, without its rules. */
export const policyStubJson = (policy: Policy, state: Origins): Omit<PolicyJson, 'Rules'> => ({
  ID: policy.id,
  Name: policy.name,
  Description: policy.description,
  Datacenters: policy.datacenters.length === 0 ? null : policy.datacenters,
  ...originJson(state, 'policy', policy.id),
  Hash: contentHash(policy),
  ...indexes(policy),
})

export const roleJson = (role: Role, names: LinkNames, consul: ConsulVersion): RoleJson => ({
  ID: role.id,
  Name: role.name,
  Description: role.description,
  ...grantsJson(role, names, [], consul),
  ...originJson(names, 'role', role.id),
  Hash: contentHash(role),
  ...indexes(role),
})

/** List form of an auth method, without its configuration. */
export const authMethodStubJson = (method: AuthMethod, state: Origins): AuthMethodJson => ({
  ...(method.maxTokenTtl > 0 && { MaxTokenTTL: formatDuration(method.maxTokenTtl) }),
  Name: method.name,
  Type: method.type,
  ...(method.displayName !== '' && { DisplayName: method.displayName }),
  ...(method.description !== '' && { Description: method.description }),
  ...(method.tokenLocality !== '' && { TokenLocality: method.tokenLocality }),
  ...originJson(state, 'auth-method', method.name),
  ...indexes(method),
})

export function authMethodJson(method: AuthMethod, state: Origins): AuthMethodJson {
  const { CreateIndex, ModifyIndex, ...stub } = authMethodStubJson(method, state)
  return { ...stub, Config: method.config, CreateIndex, ModifyIndex }
}

export const bindingRuleJson = (
  rule: BindingRule,
  state: Origins,
  { nameVariable }: ConsulVersion,
): BindingRuleJson => ({
  ID: rule.id,
  Description: rule.description,
  AuthMethod: rule.authMethod,
  Selector: rule.selector,
  BindType: rule.bindType,
  BindName: rule.bindName,
  ...(rule.bindVars !== undefined && { BindVars: { [nameVariable]: rule.bindVars.name } }),
  ...originJson(state, 'binding-rule', rule.id),
  ...indexes(rule),
})

/** A token in the legacy ACL format, where the ID is the secret. */
export const legacyTokenJson = (token: Token) => ({
  ID: token.secret,
  Name: token.description,
  Type: token.type,
  Rules: token.rules,
  ...indexes(token),
})

export const policyTemplateJson = ({ name, schema, text, description }: PolicyTemplate): PolicyTemplateJson => ({
  TemplateName: name,
  Schema: schema,
  Template: text,
  Description: description,
})
