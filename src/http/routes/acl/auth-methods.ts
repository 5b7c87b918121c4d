import { randomUUID } from 'node:crypto'
import {
  createBindingRule,
  deleteAuthMethod,
  deleteBindingRule,
  readAuthMethod,
  setAuthMethod,
  unknownBindType,
  updateBindingRule,
  type AuthMethodRequest,
} from '../../../acl/store/index.js'
import { invalidAcl } from '../../../catalog/index.js'
import { isSecondary } from '../../../config/index.js'
import { laterVersionHint } from '../../../consul-version.js'
import { sameName } from '../../../lib/text/same-name.js'
import { compareText } from '../../../lib/text/text-order.js'
import { assertSelector } from '../../../acl/auth/index.js'
import { json, type ApiResponse } from '../../response/api-response.js'
import type { RouteDeps } from '../../deps.js'
import { waiting } from '../../parameters.js'
import { readAuthMethodBody, readBindingRule } from '../../request/acl-bodies.js'
import type { ApiRequest, Route } from '../../route.js'
import { authMethodStubJson, authMethodJson, bindingRuleJson } from '../../serializers/acl-json.js'
import { casParameter, withCas } from './check-and-set.js'
import { aclEndpoint, type AclCall } from './endpoint.js'
import { mappedJsonList } from '../../response/body-serializer.js'
import { idInPath, idMismatch, objectContent, removeObject, written } from './objects.js'

/** Large enough for an auth method's keys and certificates. */
const bodyLimit = (): number => 512 * 1024

/** `/v1/acl/auth-methods` and `/v1/acl/auth-method`, `/v1/acl/binding-rules` and `/v1/acl/binding-rule`. */
export const aclAuthMethodRoutes = (deps: RouteDeps): readonly Route[] => [
  ...methodRoutes(deps),
  ...bindingRuleRoutes(deps),
]

const methodRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/acl/auth-methods',
    accepts: 'forwarded',
    GET: {
      summary: 'List auth methods',
      parameters: waiting,
      ...aclEndpoint(deps, 'acl:read', ({ request }) => listMethods(deps, request), 'logins'),
    },
  },
  {
    path: '/v1/acl/auth-method',
    accepts: 'forwarded',
    bodyLimit,
    PUT: {
      summary: 'Create an auth method',
      parameters: casParameter,
      body: '`Name`, `Type` (`jwt` or `kubernetes`) and `Config`, with `Description`, `MaxTokenTTL` and `TokenLocality`.',
      ...aclEndpoint(deps, 'acl:write', call => setMethod(deps, call, readAuthMethodBody(call.request.body)), 'logins'),
    },
  },
  {
    path: '/v1/acl/auth-method/*',
    accepts: 'forwarded',
    bodyLimit,
    GET: {
      summary: 'Show an auth method',
      parameters: waiting,
      ...aclEndpoint(deps, 'acl:read', ({ request }) => showMethod(deps, request), 'logins'),
    },
    PUT: {
      summary: 'Update an auth method',
      parameters: casParameter,
      body: 'The complete auth method, as returned by a read.',
      ...aclEndpoint(deps, 'acl:write', call => setMethod(deps, call, namedInPath(call.request)), 'logins'),
    },
    DELETE: {
      summary: 'Delete an auth method with its rules and tokens',
      parameters: casParameter,
      ...aclEndpoint(
        deps,
        'acl:write',
        call => removeObject(deps, call.request, 'auth-method', deleteAuthMethod),
        'logins',
      ),
    },
  },
]

const bindingRuleRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/acl/binding-rules',
    accepts: 'forwarded',
    GET: {
      summary: 'List binding rules',
      parameters: { ...waiting, authmethod: 'Only the rules of this auth method.' },
      ...aclEndpoint(deps, 'acl:read', ({ request }) => listRules(deps, request), 'logins'),
    },
  },
  {
    path: '/v1/acl/binding-rule',
    accepts: 'forwarded',
    PUT: {
      summary: 'Create a binding rule',
      body: '`AuthMethod`, `BindType` and `BindName`, with `Selector` and `Description`.',
      ...aclEndpoint(deps, 'acl:write', ({ request }) => putRule(deps, request), 'logins'),
    },
  },
  {
    path: '/v1/acl/binding-rule/*',
    accepts: 'forwarded',
    GET: {
      summary: 'Show a binding rule',
      parameters: waiting,
      ...aclEndpoint(deps, 'acl:read', ({ request }) => showRule(deps, request), 'logins'),
    },
    PUT: {
      summary: 'Update a binding rule',
      parameters: casParameter,
      body: 'The complete rule, as returned by a read.',
      ...aclEndpoint(
        deps,
        'acl:write',
        ({ request }) => putRule(deps, request, idInPath(request, 'binding-rule')),
        'logins',
      ),
    },
    DELETE: {
      summary: 'Delete a binding rule',
      parameters: casParameter,
      ...aclEndpoint(
        deps,
        'acl:write',
        call => removeObject(deps, call.request, 'binding-rule', deleteBindingRule),
        'logins',
      ),
    },
  },
]

function listMethods({ catalog, reads }: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  return reads.respondUncached(request, catalog.authMethods.topics.all(), () => {
    const byName = catalog.authMethods.all().toSorted((a, b) => compareText(a.name, b.name))
    return mappedJsonList(byName, method => authMethodStubJson(method, catalog))
  })
}

function showMethod({ catalog, reads }: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const name = idInPath(request, 'auth-method')
  return reads.respondUncached(request, catalog.authMethods.topics.one(name), () => {
    const method = catalog.authMethods.get(name)
    return objectContent(request, 'auth-method', method && authMethodJson(method, catalog))
  })
}

function namedInPath(request: ApiRequest): AuthMethodRequest {
  const name = idInPath(request, 'auth-method')
  const input = readAuthMethodBody(request.body)
  if (input.name !== '' && input.name !== name) throw idMismatch('AuthMethod Name')
  return { ...input, name }
}

async function setMethod(
  { catalog, settings }: RouteDeps,
  { logins, request: { query, consul, cause } }: AclCall,
  request: AuthMethodRequest,
): Promise<ApiResponse> {
  if (request.tokenLocality === 'global' && isSecondary(settings()))
    throw invalidAcl("Invalid Auth Method: TokenLocality 'global' can only be used in the primary datacenter")
  await logins.assertReachable(readAuthMethod(catalog, request, consul.maxTokenLifetime))
  const command = withCas(query, 'auth-method', request.name, setAuthMethod(request, randomUUID()))
  const { result } = await catalog.execute(command, cause)
  return json(authMethodJson(written('auth-method', catalog.authMethods.get(result)), catalog))
}

function listRules({ catalog, reads }: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const method = request.query.first('authmethod')
  return reads.respondUncached(request, catalog.bindingRules.topics.all(), () => {
    const found = catalog.bindingRules.all().filter(({ authMethod }) => method === '' || sameName(authMethod, method))
    return mappedJsonList(found, rule => bindingRuleJson(rule, catalog, request.consul))
  })
}

function showRule({ catalog, reads }: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const id = idInPath(request, 'binding-rule')
  return reads.respondUncached(request, catalog.bindingRules.topics.one(id), () => {
    const rule = catalog.bindingRules.get(id)
    return objectContent(request, 'binding-rule', rule && bindingRuleJson(rule, catalog, request.consul))
  })
}

/** Updates the rule that has this ID, or without an ID creates one. */
async function putRule(
  { catalog }: RouteDeps,
  { body, query, consul, cause }: ApiRequest,
  id?: string,
): Promise<ApiResponse> {
  const input = readBindingRule(body)
  if (consul.unknownBindTypes.includes(input.bindType)) throw unknownBindType(input.bindType, laterVersionHint)
  if (input.id !== '' && input.id !== id) throw idMismatch('BindingRule ID')
  const command =
    id === undefined
      ? createBindingRule({ ...input, id: randomUUID() }, assertSelector)
      : withCas(query, 'binding-rule', id, updateBindingRule({ ...input, id }, assertSelector))
  const { result } = await catalog.execute(command, cause)
  return json(bindingRuleJson(written('binding-rule', catalog.bindingRules.get(result)), catalog, consul))
}
