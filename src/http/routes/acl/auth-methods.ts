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
import { laterVersionHint, type ConsulVersion } from '../../../consul-version.js'
import { MusterError } from '../../../lib/errors.js'
import { sameName } from '../../../lib/text/same-name.js'
import { compareText } from '../../../lib/text/text-order.js'
import { assertSelector } from '../../../acl/auth/index.js'
import { json, type ApiResponse } from '../../response/api-response.js'
import { absentObject, deletedObject } from '../../response/rejections.js'
import type { RouteDeps } from '../../deps.js'
import { waiting } from '../../parameters.js'
import { builtJson } from '../../reads/reads.js'
import { required } from '../../reads/selection.js'
import { readAuthMethodBody, readBindingRule } from '../../request/acl-bodies.js'
import type { ApiRequest, Route } from '../../route.js'
import { authMethodStubJson, authMethodJson, bindingRuleJson } from '../../serializers/acl-json.js'
import { casParameter, withCas } from './check-and-set.js'
import { aclEndpoint, type AclCall } from './endpoint.js'
import { mappedJsonList } from '../../response/body-serializer.js'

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
      ...aclEndpoint(deps, 'acl:write', ({ request }) => removeMethod(deps, request), 'logins'),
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
      ...aclEndpoint(deps, 'acl:write', ({ request }) => createRule(deps, request), 'logins'),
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
      ...aclEndpoint(deps, 'acl:write', ({ request }) => updateRule(deps, request), 'logins'),
    },
    DELETE: {
      summary: 'Delete a binding rule',
      parameters: casParameter,
      ...aclEndpoint(deps, 'acl:write', ({ request }) => removeRule(deps, request), 'logins'),
    },
  },
]

const noName = 'Bad request: Missing auth method name'
const noId = 'Bad request: Missing binding rule ID'

function listMethods({ catalog, reads }: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  return reads.respondUncached(request, catalog.authMethods.topics.all(), () => {
    const byName = catalog.authMethods.all().toSorted((a, b) => compareText(a.name, b.name))
    return mappedJsonList(byName, method => authMethodStubJson(method, catalog))
  })
}

function showMethod({ catalog, reads }: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const name = required(request.rest, noName)
  return reads.respondUncached(request, catalog.authMethods.topics.one(name), () => {
    const method = catalog.authMethods.get(name)
    return method === undefined
      ? absentObject(request.consul, 'auth method')
      : builtJson(JSON.stringify(authMethodJson(method, catalog)))
  })
}

function namedInPath({ body, rest }: ApiRequest): AuthMethodRequest {
  const name = required(rest, noName)
  const input = readAuthMethodBody(body)
  if (input.name !== '' && input.name !== name)
    throw new MusterError('ACL_ID', 'Bad request: AuthMethod Name in URL and payload do not match', { status: 400 })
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
  const method = catalog.authMethods.get(result)
  if (method === undefined) throw deletedAfterWrite('auth method')
  return json(authMethodJson(method, catalog))
}

async function removeMethod({ catalog }: RouteDeps, { rest, query, consul, cause }: ApiRequest): Promise<ApiResponse> {
  const name = required(rest, noName)
  const command = withCas(query, 'auth-method', name, deleteAuthMethod(name))
  return deletedObject(consul, 'auth method', (await catalog.execute(command, cause)).result)
}

function listRules({ catalog, reads }: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const method = request.query.first('authmethod')
  return reads.respondUncached(request, catalog.bindingRules.topics.all(), () => {
    const found = catalog.bindingRules.all().filter(({ authMethod }) => method === '' || sameName(authMethod, method))
    return mappedJsonList(found, rule => bindingRuleJson(rule, catalog, request.consul))
  })
}

function showRule({ catalog, reads }: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const id = required(request.rest, noId)
  return reads.respondUncached(request, catalog.bindingRules.topics.one(id), () => {
    const rule = catalog.bindingRules.get(id)
    return rule === undefined
      ? absentObject(request.consul, 'binding rule')
      : builtJson(JSON.stringify(bindingRuleJson(rule, catalog, request.consul)))
  })
}

async function createRule({ catalog }: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const input = ruleIn(request)
  assertSameId(input.id, '')
  const { result } = await catalog.execute(
    createBindingRule({ ...input, id: randomUUID() }, assertSelector),
    request.cause,
  )
  return ruleResponse(catalog, result, request.consul)
}

async function updateRule({ catalog }: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const id = required(request.rest, noId)
  const input = ruleIn(request)
  assertSameId(input.id, id)
  const command = withCas(request.query, 'binding-rule', id, updateBindingRule({ ...input, id }, assertSelector))
  const { result } = await catalog.execute(command, request.cause)
  return ruleResponse(catalog, result, request.consul)
}

function ruleIn({ body, consul }: ApiRequest): ReturnType<typeof readBindingRule> {
  const rule = readBindingRule(body)
  if (consul.unknownBindTypes.includes(rule.bindType)) throw unknownBindType(rule.bindType, laterVersionHint)
  return rule
}

function assertSameId(input: string, id: string): void {
  if (input !== '' && input !== id)
    throw new MusterError('ACL_ID', 'Bad request: BindingRule ID in URL and payload do not match', { status: 400 })
}

async function removeRule({ catalog }: RouteDeps, { rest, query, consul, cause }: ApiRequest): Promise<ApiResponse> {
  const id = required(rest, noId)
  const command = withCas(query, 'binding-rule', id, deleteBindingRule(id))
  return deletedObject(consul, 'binding rule', (await catalog.execute(command, cause)).result)
}

function ruleResponse(catalog: RouteDeps['catalog'], id: string, consul: ConsulVersion): ApiResponse {
  const rule = catalog.bindingRules.get(id)
  if (rule === undefined) throw deletedAfterWrite('binding rule')
  return json(bindingRuleJson(rule, catalog, consul))
}

const deletedAfterWrite = (kind: string): MusterError =>
  new MusterError('ACL_GONE', `the ${kind} was deleted immediately after it was written`)
