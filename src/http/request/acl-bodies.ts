import type { PermissionQuery } from '../../policy/index.js'
import { authMethodFromApi, bindingRuleFromApi, identitiesFromApi } from '../../acl/store/index.js'
import type { AuthMethodRequest, BindingRuleRequest, RoleRequest, TokenRequest } from '../../acl/store/index.js'
import { policyFields, type PolicyData } from '../../catalog/index.js'
import type { ConsulVersion } from '../../consul-version.js'
import { milliseconds, parseDuration, type Duration } from '../../lib/time/duration.js'
import { anything, boolean, integer, list, map, string, type Decoder } from '../../lib/json/decoders.js'
import { DecodeError } from '../../lib/json/decode-error.js'
import { decodeBody, listOrNull, struct, type DecodedFields } from './decode.js'
import { readersOf } from './field-readers.js'
import { invalidDuration } from './json-body.js'

export const duration: Decoder<Duration> = value => {
  if (typeof value === 'number' && Math.abs(value) < 2 ** 63) return milliseconds(value / 1e6)
  const read = typeof value === 'string' ? (value === '' ? milliseconds(0) : parseDuration(value)) : undefined
  if (read !== undefined) return read
  throw typeof value === 'string' ? invalidDuration(value) : new DecodeError(': expected a duration, e.g. "1h"')
}

/** Reads a timestamp as epoch milliseconds. */
const timestamp: Decoder<number> = value => {
  const read = typeof value === 'string' && /^\d{4}-\d\d-\d\dT/.test(value) ? Date.parse(value) : NaN
  if (!Number.isNaN(read)) return read
  throw new DecodeError(`: parsing time ${JSON.stringify(value)}: write e.g. "2026-12-01T08:00:00Z"`)
}

const link = struct({ ID: string, Name: string })

/** Read-only fields, accepted and ignored so that clients can send back an object that they read. */
const readOnlyFields = { Hash: anything, Origin: anything, CreateIndex: integer, ModifyIndex: integer }

const grants = {
  Policies: list(link),
  ServiceIdentities: list(struct({ ServiceName: string, Datacenters: list(string) })),
  NodeIdentities: list(struct({ NodeName: string, Datacenter: string })),
  TemplatedPolicies: list(
    struct({
      TemplateID: string,
      TemplateName: string,
      TemplateVariables: struct({ Name: string }),
      Datacenters: list(string),
    }),
  ),
}

const grantsOf = (input: DecodedFields<typeof grants>, consul: ConsulVersion) => ({
  retainsOrder: consul.retainsIdentityOrder,
  policies: (input.Policies ?? []).map(linkOf),
  ...identitiesFromApi(input),
})

const linkOf = ({ ID: id = '', Name: name = '' }: { readonly ID?: string; readonly Name?: string }) => ({ id, name })

const token = struct({
  AccessorID: string,
  SecretID: string,
  Description: string,
  ...grants,
  Roles: list(link),
  Local: boolean,
  BoundNode: string,
  BoundDatacenter: string,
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
 * @param datacenter the default of `BoundDatacenter`
 * @throws MusterError 400
 */
export function readToken(body: Buffer, consul: ConsulVersion, datacenter: string): TokenRequest {
  const input = decodeBody(body, token, 'Bad request: Token decoding failed: ')
  const { ExpirationTTL: ttl, ExpirationTime: at, BoundNode: node = '', BoundDatacenter: nodeDatacenter = '' } = input
  return {
    accessor: input.AccessorID ?? '',
    secret: input.SecretID ?? '',
    description: input.Description ?? '',
    ...grantsOf(input, consul),
    roles: (input.Roles ?? []).map(linkOf),
    local: input.Local ?? false,
    authMethod: input.AuthMethod ?? '',
    rules: input.Rules ?? '',
    ...(node + nodeDatacenter !== '' && { binding: { node, datacenter: nodeDatacenter || datacenter } }),
    ...(ttl !== undefined && { expirationTtl: ttl }),
    ...(at !== undefined && { expirationTime: at }),
  }
}

/** @throws MusterError 400 */
export const isLocalToken = (body: Buffer): boolean => decodeBody(body, token).Local ?? false

const policy = struct({ ...readersOf(policyFields), ...readOnlyFields })

/**
 * Parses a policy; `id` is '' if absent.
 * @throws MusterError 400
 */
export const readPolicy = (body: Buffer): PolicyData =>
  policyFields.fromApi(decodeBody(body, policy, 'Bad request: Policy decoding failed: '))

const role = struct({ ID: string, Name: string, Description: string, ...grants, ...readOnlyFields })

/**
 * Parses a role; `id` is '' if absent.
 * @throws MusterError 400
 */
export function readRole(body: Buffer, consul: ConsulVersion): RoleRequest {
  const input = decodeBody(body, role, 'Bad request: Role decoding failed: ')
  return {
    id: input.ID ?? '',
    name: input.Name ?? '',
    description: input.Description ?? '',
    ...grantsOf(input, consul),
  }
}

const authMethod = struct({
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
  const input = decodeBody(body, authMethod, 'Bad request: AuthMethod decoding failed: ')
  return authMethodFromApi(input, input.MaxTokenTTL ?? milliseconds(0))
}

const bindingRule = struct({
  ID: string,
  Description: string,
  AuthMethod: string,
  Selector: string,
  BindType: string,
  BindName: string,
  BindVars: struct({ Name: string }),
  ...readOnlyFields,
})

/**
 * Parses a binding rule; `id` is '' if absent.
 * @throws MusterError 400
 */
export const readBindingRule = (body: Buffer): BindingRuleRequest =>
  bindingRuleFromApi(decodeBody(body, bindingRule, 'Bad request: BindingRule decoding failed: '))

/**
 * Parses the description from a token clone request.
 * @throws MusterError 400
 */
export const readCloneDescription = (body: Buffer): string =>
  decodeBody(body, token, 'Bad request: Token decoding failed: ').Description ?? ''

const login = struct({ AuthMethod: string, BearerToken: string, Meta: map(string) })

/**
 * Parses a login request.
 * @throws MusterError 400
 */
export function readLogin(body: Buffer) {
  const input = decodeBody(body, login, 'Failed to decode request body: ')
  return { method: input.AuthMethod ?? '', bearer: input.BearerToken ?? '', meta: input.Meta ?? {} }
}

const bootstrap = struct({ BootstrapSecret: string })

/**
 * Parses the secret for the bootstrap token; '' requests a random one. The body may be empty.
 * @throws MusterError 400
 */
export const readBootstrapSecret = (body: Buffer): string =>
  body.length === 0
    ? ''
    : (decodeBody(body, bootstrap, 'Bad request: Bootstrap decoding failed: ').BootstrapSecret ?? '')

const legacyToken = struct({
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
  const input = body.length === 0 ? {} : decodeBody(body, legacyToken)
  return { id: input.ID ?? '', name: input.Name ?? '', type: input.Type ?? '', rules: input.Rules ?? '' }
}

const permissionChecks = listOrNull(struct({ Resource: string, Segment: string, Access: string }))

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

const templateVariables = struct({ Name: string })

/**
 * Parses the name with which to preview a templated policy; '' if absent.
 * @throws MusterError 400
 */
export const readTemplateName = (body: Buffer): string =>
  body.length === 0 ? '' : (decodeBody(body, templateVariables).Name ?? '')
