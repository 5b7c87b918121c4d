import {
  cloneToken,
  createToken,
  deleteToken,
  findLiveToken,
  liveToken,
  updateToken,
} from '../../../acl/store/index.js'
import { isLive, type Token } from '../../../catalog/index.js'
import { MusterError } from '../../../lib/errors.js'
import { sameName } from '../../../lib/text/same-name.js'
import type { ExpandedTokenJson } from '../../../model/api/acl.js'
import { json, type ApiResponse } from '../../response/api-response.js'
import type { RouteDeps } from '../../deps.js'
import { waiting } from '../../parameters.js'
import { builtJson } from '../../reads/reads.js'
import { readCloneDescription, readToken } from '../../request/acl-bodies.js'
import type { Route } from '../../route.js'
import { policyJson, roleJson, tokenStubJson, tokenJson } from '../../serializers/acl-json.js'
import { casParameter, withCas } from './check-and-set.js'
import { aclEndpoint, canReadSecrets, type AclCall } from './endpoint.js'
import { mappedJsonList } from '../../response/body-serializer.js'
import { idInPath, idMismatch, newTokenIds, objectContent, removeObject, writeToken } from './objects.js'

const listParameters = {
  ...waiting,
  policy: 'Only tokens linked to the policy with this ID.',
  role: 'Only tokens linked to the role with this ID.',
  authmethod: 'Only tokens created by a login with this auth method.',
  servicename: 'Only tokens with this service identity, or with the templated policy `builtin/service` of this name.',
}

/** `/v1/acl/tokens` and `/v1/acl/token`. */
export const aclTokenRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/acl/tokens',
    accepts: 'forwarded',
    GET: {
      summary: 'List tokens',
      parameters: listParameters,
      ...aclEndpoint(deps, 'acl:read', call => list(deps, call), 'tokenReads'),
    },
  },
  {
    path: '/v1/acl/token',
    accepts: 'forwarded',
    PUT: {
      summary: 'Create a token',
      body: '`Description`, `Policies`, `Roles`, `ServiceIdentities`, `NodeIdentities`, `TemplatedPolicies`, `ExpirationTTL`, `Local`. `BoundNode` [binds it to a node](../access-control.md#tokens-bound-to-a-node) of `BoundDatacenter`, which defaults to the datacenter that stores the token.',
      ...aclEndpoint(deps, 'acl:write', call => create(deps, call), 'newToken'),
    },
  },
  {
    path: '/v1/acl/token/self',
    accepts: 'forwarded',
    GET: {
      summary: 'Show the token of the request',
      parameters: { ...waiting, expanded: 'Include the contents of its policies and roles.' },
      ...aclEndpoint(deps, 'token', call => self(deps, call), 'tokenReads'),
    },
  },
  {
    path: '/v1/acl/token/*',
    accepts: 'forwarded',
    secretRest: true,
    GET: {
      summary: 'Show a token',
      parameters: { ...waiting, expanded: 'Include the contents of its policies and roles.' },
      ...aclEndpoint(deps, 'acl:read', call => show(deps, call), 'tokenReads'),
    },
    PUT: {
      summary: 'Update a token',
      parameters: casParameter,
      body: 'The complete token, as returned by a read. `BoundNode` can be added, but not changed or removed.',
      ...aclEndpoint(deps, 'acl:write', call => update(deps, call), 'token'),
    },
    DELETE: {
      summary: 'Delete a token',
      parameters: casParameter,
      ...aclEndpoint(deps, 'acl:write', call => remove(deps, call), 'token'),
    },
    suffixes: {
      '/clone': {
        accepts: 'forwarded',
        PUT: {
          summary: 'Clone a token',
          body: '`Description`.',
          ...aclEndpoint(deps, 'acl:write', call => clone(deps, call), 'token'),
        },
      },
    },
  },
]

function list({ catalog, clock, reads }: RouteDeps, call: AclCall): Promise<ApiResponse> {
  const { request } = call
  const matches = tokenFilter(request)
  return reads.respondUncached(request, catalog.tokens.topics.all(), caller => {
    const showsSecrets = canReadSecrets({ caller })
    const found = catalog.tokens.all().filter(token => isLive(catalog, token, clock.now()) && matches(token))
    return mappedJsonList(found, token => tokenStubJson(token, catalog, showsSecrets, request.consul))
  })
}

/** Returns the predicate for a token list's `policy`, `role`, `authmethod` or `servicename` filter. */
function tokenFilter({ query }: AclCall['request']): (token: Token) => boolean {
  const policy = query.first('policy')
  const role = query.first('role')
  const method = query.first('authmethod')
  const service = query.first('servicename').toLowerCase()
  if (service !== '' && policy + role + method !== '')
    throw new MusterError('ACL_FILTER', 'can only filter by one of policy, role, serviceName, or methodName at a time')
  if (service !== '')
    return ({ serviceIdentities, templatedPolicies }) =>
      serviceIdentities.some(one => one.service === service)
      || templatedPolicies.some(({ template, name }) => template === 'builtin/service' && name === service)
  if ([policy, role, method].filter(input => input !== '').length > 1)
    throw new MusterError('ACL_FILTER', 'can only filter by one of policy, role, or methodName at a time')
  return ({ policies, roles, login }) =>
    (policy === '' || policies.includes(policy.toLowerCase()))
    && (role === '' || roles.includes(role.toLowerCase()))
    && (method === '' || sameName(login?.method ?? '', method))
}

async function create({ catalog, clock, settings }: RouteDeps, { request }: AclCall): Promise<ApiResponse> {
  const input = readToken(request.body, request.consul, settings().datacenter)
  const command = createToken(input, newTokenIds(), clock.now(), request.consul.maxTokenLifetime)
  return json(await writeToken(catalog, request, command))
}

async function update({ catalog, clock, settings }: RouteDeps, { request }: AclCall): Promise<ApiResponse> {
  const accessor = idInPath(request, 'token')
  const input = readToken(request.body, request.consul, settings().datacenter)
  if (input.accessor !== '' && !sameName(input.accessor, accessor)) throw idMismatch('Token Accessor ID')
  const command = withCas(request.query, 'token', accessor, updateToken({ ...input, accessor }, clock.now()))
  return json(await writeToken(catalog, request, command))
}

async function clone({ catalog, clock }: RouteDeps, { request }: AclCall): Promise<ApiResponse> {
  const description = readCloneDescription(request.body)
  return json(await writeToken(catalog, request, cloneToken(request.rest, description, newTokenIds(), clock.now())))
}

function show(deps: RouteDeps, call: AclCall): Promise<ApiResponse> {
  const { catalog, clock, reads } = deps
  const accessor = idInPath(call.request, 'token')
  return reads.respondUncached(call.request, catalog.tokens.topics.one(accessor), caller => {
    const token = findLiveToken(catalog, accessor, clock.now())
    return objectContent(call.request, 'token', token && tokenReadJson(deps, call, token, canReadSecrets({ caller })))
  })
}

function self(deps: RouteDeps, call: AclCall): Promise<ApiResponse> {
  const { catalog, clock, reads } = deps
  const accessor = call.caller.token?.accessor ?? ''
  return reads.respondUncached(call.request, catalog.tokens.topics.one(accessor), () =>
    builtJson(JSON.stringify(tokenReadJson(deps, call, liveToken(catalog, accessor, clock.now()), true))),
  )
}

/** Returns a token's JSON. `?expanded` adds its policies and roles, and the default and down policies. */
function tokenReadJson({ catalog, settings }: RouteDeps, call: AclCall, token: Token, showsSecret: boolean) {
  const { consul, query } = call.request
  const plain = tokenJson(token, catalog, showsSecret, consul)
  if (!query.has('expanded')) return plain
  const roles = token.roles.flatMap(id => catalog.roles.get(id) ?? [])
  const ids = new Set([token, ...roles].flatMap(({ policies }) => policies))
  const policies = [...ids].flatMap(id => catalog.policies.get(id) ?? [])
  return {
    ...plain,
    ExpandedPolicies: policies.map(policy => policyJson(policy, catalog)),
    ExpandedRoles: roles.map(role => roleJson(role, catalog, consul)),
    AgentACLDefaultPolicy: call.defaultPolicy,
    AgentACLDownPolicy: call.downPolicy,
    ResolvedByAgent: settings().nodeName,
  } satisfies ExpandedTokenJson
}

const remove = (deps: RouteDeps, { request, secret }: AclCall): Promise<ApiResponse> =>
  removeObject(deps, request, 'token', accessor => deleteToken(accessor, secret))
