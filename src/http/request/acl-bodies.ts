import type { PermissionQuery } from '../../acl/policy/index.js'
import type { AuthMethodRequest, BindingRuleRequest, RoleRequest, TokenRequest } from '../../acl/store/index.js'
import type { PolicyData } from '../../catalog/index.js'
import type { ConsulVersion } from '../../consul-version.js'
import { isNonEmpty } from '../../lib/data/non-empty.js'
import { milliseconds, parseDuration, type Duration } from '../../lib/time/duration.js'
import {
  anything,
  boolean,
  decodeBody,
  integer,
  list,
  map,
  object,
  string,
  type Decoded,
  type Reader,
} from './decode.js'
import { decodedAs, decodeFailed, invalidDuration } from './json-body.js'

const duration: Reader<Duration> = (value, where) => {
  if (typeof value === 'number' && Math.abs(value) < 2 ** 63) return milliseconds(value / 1e6)
  const read = typeof value === 'string' ? (value === '' ? milliseconds(0) : parseDuration(value)) : undefined
  if (read !== undefined) return read
  throw typeof value === 'string' ? invalidDuration(value) : decodeFailed(`${where}: expected a duration, e.g. "1h"`)
}

/** Reads a timestamp as epoch milliseconds. */
const timestamp: Reader<number> = (value, where) => {
  const read = typeof value === 'string' && /^\d{4}-\d\d-\d\dT/.test(value) ? Date.parse(value) : NaN
  if (!Number.isNaN(read)) return read
  throw decodeFailed(`${where}: parsing time ${JSON.stringify(value)}: write e.g. "2026-12-01T08:00:00Z"`)
}

const link = object({ ID: string, Name: string })

/** Read-only fields, accepted and ignored so that clients can send back an object that they read. */
const readOnlyFields = { Hash: anything, Origin: anything, CreateIndex: integer, ModifyIndex: integer }

const grants = {
  Policies: list(link),
  ServiceIdentities: list(object({ ServiceName: string, Datacenters: list(string) })),
  NodeIdentities: list(object({ NodeName: string, Datacenter: string })),
  TemplatedPolicies: list(
    object({
      TemplateID: string,
      TemplateName: string,
      TemplateVariables: object({ Name: string }),
      Datacenters: list(string),
    }),
  ),
}

const grantsOf = (given: Decoded<typeof grants>, consul: ConsulVersion) => ({
  retainsOrder: consul.retainsIdentityOrder,
  policies: (given.Policies ?? []).map(linkOf),
  serviceIdentities: (given.ServiceIdentities ?? []).map(one => ({
    service: one.ServiceName ?? '',
    datacenters: one.Datacenters ?? [],
  })),
  nodeIdentities: (given.NodeIdentities ?? []).map(one => ({
    node: one.NodeName ?? '',
    datacenter: one.Datacenter ?? '',
  })),
  templatedPolicies: (given.TemplatedPolicies ?? []).map(one => ({
    template: one.TemplateName ?? '',
    name: one.TemplateVariables?.Name ?? '',
    datacenters: one.Datacenters ?? [],
  })),
})

const linkOf = ({ ID: id = '', Name: name = '' }: { readonly ID?: string; readonly Name?: string }) => ({ id, name })

const token = object({
  AccessorID: string,
  SecretID: string,
  Description: string,
  ...grants,
  Roles: list(link),
  Local: boolean,
  AuthMethod: string,
  ExpirationTTL: duration,
  ExpirationTime: timestamp,
  CreateTime: anything,
  Rules: string,
  Legacy: boolean,
  ...readOnlyFields,
  // The read-only fields of `?expanded`.
  ExpandedPolicies: anything,
  ExpandedRoles: anything,
  AgentACLDefaultPolicy: anything,
  AgentACLDownPolicy: anything,
  ResolvedByAgent: anything,
})

/**
 * Parses the body of a token create or update.
 * @throws MusterError 400
 */
export function readToken(body: Buffer, consul: ConsulVersion): TokenRequest {
  const given = decodedAs('Bad request: Token decoding failed: ', () => decodeBody(body, token))
  const { ExpirationTTL: ttl, ExpirationTime: at } = given
  return {
    accessor: given.AccessorID ?? '',
    secret: given.SecretID ?? '',
    description: given.Description ?? '',
    ...grantsOf(given, consul),
    roles: (given.Roles ?? []).map(linkOf),
    local: given.Local ?? false,
    authMethod: given.AuthMethod ?? '',
    rules: given.Rules ?? '',
    ...(ttl !== undefined && { expirationTtl: ttl }),
    ...(at !== undefined && { expirationTime: at }),
  }
}

/** @throws MusterError 400 */
export const isLocalToken = (body: Buffer): boolean => decodeBody(body, token).Local ?? false

const policy = object({
  ID: string,
  Name: string,
  Description: string,
  Rules: string,
  Datacenters: list(string),
  ...readOnlyFields,
})

/**
 * Parses a policy; `id` is '' if absent.
 * @throws MusterError 400
 */
export function readPolicy(body: Buffer): PolicyData {
  const given = decodedAs('Bad request: Policy decoding failed: ', () => decodeBody(body, policy))
  return {
    id: given.ID ?? '',
    name: given.Name ?? '',
    description: given.Description ?? '',
    rules: given.Rules ?? '',
    datacenters: given.Datacenters ?? [],
  }
}

const role = object({ ID: string, Name: string, Description: string, ...grants, ...readOnlyFields })

/**
 * Parses a role; `id` is '' if absent.
 * @throws MusterError 400
 */
export function readRole(body: Buffer, consul: ConsulVersion): RoleRequest {
  const given = decodedAs('Bad request: Role decoding failed: ', () => decodeBody(body, role))
  return {
    id: given.ID ?? '',
    name: given.Name ?? '',
    description: given.Description ?? '',
    ...grantsOf(given, consul),
  }
}

const authMethod = object({
  Name: string,
  Type: string,
  DisplayName: string,
  Description: string,
  MaxTokenTTL: duration,
  TokenLocality: string,
  Config: map(anything),
  ...readOnlyFields,
})

/**
 * Parses an auth method; `name` is '' if absent.
 * @throws MusterError 400
 */
export function readAuthMethodBody(body: Buffer): AuthMethodRequest {
  const given = decodedAs('Bad request: AuthMethod decoding failed: ', () => decodeBody(body, authMethod))
  return {
    name: given.Name ?? '',
    type: given.Type ?? '',
    displayName: given.DisplayName ?? '',
    description: given.Description ?? '',
    maxTokenTtl: given.MaxTokenTTL ?? milliseconds(0),
    tokenLocality: given.TokenLocality ?? '',
    config: given.Config ?? {},
  }
}

const bindingRule = object({
  ID: string,
  Description: string,
  AuthMethod: string,
  Selector: string,
  BindType: string,
  BindName: string,
  BindVars: object({ Name: string }),
  ...readOnlyFields,
})

/**
 * Parses a binding rule; `id` is '' if absent.
 * @throws MusterError 400
 */
export function readBindingRule(body: Buffer): BindingRuleRequest {
  const given = decodedAs('Bad request: BindingRule decoding failed: ', () => decodeBody(body, bindingRule))
  return {
    id: given.ID ?? '',
    description: given.Description ?? '',
    authMethod: given.AuthMethod ?? '',
    selector: given.Selector ?? '',
    bindType: given.BindType ?? '',
    bindName: given.BindName ?? '',
    ...(isNonEmpty(given.BindVars?.Name) && { bindVars: { name: given.BindVars.Name } }),
  }
}

/**
 * Parses the description from a token clone request.
 * @throws MusterError 400
 */
export const readCloneDescription = (body: Buffer): string =>
  decodedAs('Bad request: Token decoding failed: ', () => decodeBody(body, token)).Description ?? ''

const login = object({ AuthMethod: string, BearerToken: string, Meta: map(string) })

/**
 * Parses a login request.
 * @throws MusterError 400
 */
export function readLogin(body: Buffer) {
  const given = decodedAs('Failed to decode request body: ', () => decodeBody(body, login))
  return { method: given.AuthMethod ?? '', bearer: given.BearerToken ?? '', meta: given.Meta ?? {} }
}

const bootstrap = object({ BootstrapSecret: string })

/**
 * Parses the secret for the bootstrap token; '' requests a random one. The body may be empty.
 * @throws MusterError 400
 */
export const readBootstrapSecret = (body: Buffer): string =>
  body.length === 0
    ? ''
    : (decodedAs('Bad request: Bootstrap decoding failed: ', () => decodeBody(body, bootstrap)).BootstrapSecret ?? '')

const legacyToken = object({
  ID: string,
  Name: string,
  Type: string,
  Rules: string,
  CreateIndex: integer,
  ModifyIndex: integer,
})

/**
 * Parses a legacy ACL token. The body may be empty.
 * @throws MusterError 400
 */
export function readLegacyToken(body: Buffer) {
  const given = body.length === 0 ? {} : decodeBody(body, legacyToken)
  return { id: given.ID ?? '', name: given.Name ?? '', type: given.Type ?? '', rules: given.Rules ?? '' }
}

const permissionChecks = list(object({ Resource: string, Segment: string, Access: string }))

/**
 * Parses the permissions that a caller wants checked for its own token.
 * @throws MusterError 400
 */
export const readPermissionChecks = (body: Buffer): readonly PermissionQuery[] =>
  decodeBody(body, permissionChecks).map(({ Resource: resource = '', Segment: segment = '', Access: access = '' }) => ({
    resource,
    segment,
    access,
  }))

const templateVariables = object({ Name: string })

/**
 * Parses the name with which to preview a templated policy; '' if absent.
 * @throws MusterError 400
 */
export const readTemplateName = (body: Buffer): string =>
  body.length === 0 ? '' : (decodeBody(body, templateVariables).Name ?? '')
