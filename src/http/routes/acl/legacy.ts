import { randomUUID } from 'node:crypto'
import { translateLegacyRules } from '../../../policy/index.js'
import { destroyLegacyToken, liveToken, putLegacyToken } from '../../../acl/store/index.js'
import { isLive, permissionDenied, type Token } from '../../../catalog/index.js'
import { MusterError } from '../../../lib/errors.js'
import { json, text, type ApiResponse } from '../../response/api-response.js'
import type { RouteDeps } from '../../deps.js'
import { waiting } from '../../parameters.js'
import { builtJson } from '../../reads/reads.js'
import { required } from '../../reads/selection.js'
import { readLegacyToken } from '../../request/acl-bodies.js'
import type { ApiRequest, Route } from '../../route.js'
import { legacyTokenJson } from '../../serializers/acl-json.js'
import { aclEndpoint } from './endpoint.js'
import { mappedJsonList } from '../../response/body-serializer.js'

/**
 * The legacy ACL API, `/v1/acl/create` to `/v1/acl/list`, in which a token's ID is its secret and it has its own rules;
 * and `/v1/acl/rules/translate`, which converts legacy rules to the current syntax.
 */
export const aclLegacyRoutes = (deps: RouteDeps): readonly Route[] => [...writeRoutes(deps), ...readRoutes(deps)]

const writeRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/acl/create',
    accepts: 'forwarded',
    PUT: {
      summary: 'Create a legacy token',
      body: '`Name`, `Type` (`client` or `management`) and `Rules`.',
      ...aclEndpoint(deps, 'acl:write', ({ request }) => create(deps, request), 'primary'),
    },
  },
  {
    path: '/v1/acl/update',
    accepts: 'forwarded',
    PUT: {
      summary: 'Update a legacy token',
      body: 'The complete token, including its `ID`.',
      ...aclEndpoint(deps, 'acl:write', ({ request }) => update(deps, request), 'primary'),
    },
  },
  {
    path: '/v1/acl/clone/*',
    accepts: 'forwarded',
    secretRest: true,
    PUT: {
      summary: 'Clone a legacy token',
      ...aclEndpoint(deps, 'acl:write', ({ request }) => clone(deps, request), 'primary'),
    },
  },
  {
    path: '/v1/acl/destroy/*',
    accepts: 'forwarded',
    secretRest: true,
    PUT: {
      summary: 'Delete a legacy token',
      ...aclEndpoint(
        deps,
        'acl:write',
        async ({ request }) =>
          json((await deps.catalog.execute(destroyLegacyToken(required(request.rest, missing)), request.cause)).result),
        'primary',
      ),
    },
  },
]

const readRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/acl/info/*',
    accepts: 'forwarded',
    secretRest: true,
    GET: {
      summary: 'Show a legacy token',
      parameters: waiting,
      ...aclEndpoint(deps, 'nothing', ({ request }) => show(deps, request), 'primary'),
    },
  },
  {
    path: '/v1/acl/list',
    accepts: 'forwarded',
    GET: {
      summary: 'List legacy tokens',
      parameters: waiting,
      ...aclEndpoint(deps, 'acl:write', ({ request }) => list(deps, request), 'primary'),
    },
  },
  {
    path: '/v1/acl/rules/translate',
    accepts: 'forwarded',
    POST: {
      summary: 'Translate legacy rules',
      body: 'The rules.',
      ...aclEndpoint(deps, 'acl:read', ({ request }) => text(translateLegacyRules(request.body.toString('utf8')))),
    },
  },
  {
    path: '/v1/acl/rules/translate/*',
    accepts: 'forwarded',
    secretRest: true,
    GET: {
      summary: 'Translate the rules of a legacy token',
      ...aclEndpoint(deps, 'acl:read', ({ request }) => translateToken(deps, request), 'tokenReads'),
    },
  },
]

const missing = 'Missing ACL'

/** Whether a token is visible to the legacy API. Tokens created or updated through the current API are not. */
const isLegacyToken = ({ catalog, clock }: RouteDeps, token: Token | undefined): token is Token =>
  token !== undefined && token.type !== '' && isLive(catalog, token, clock.now())

async function put(
  { catalog, clock }: RouteDeps,
  request: Parameters<typeof putLegacyToken>[0],
  cause: ApiRequest['cause'],
): Promise<ApiResponse> {
  const { result } = await catalog.execute(putLegacyToken(request, randomUUID(), clock.now()), cause)
  return json({ ID: result })
}

function create(deps: RouteDeps, { body, cause }: ApiRequest): Promise<ApiResponse> {
  const input = readLegacyToken(body)
  return put(deps, { ...input, id: input.id === '' ? randomUUID() : input.id }, cause)
}

function update(deps: RouteDeps, { body, cause }: ApiRequest): Promise<ApiResponse> {
  const input = readLegacyToken(body)
  if (input.id === '') throw new MusterError('ACL_ID', 'ACL ID must be set', { status: 400 })
  return put(deps, input, cause)
}

async function clone(deps: RouteDeps, { rest, cause }: ApiRequest): Promise<ApiResponse> {
  const original = deps.catalog.tokens.withSecret(required(rest, missing))
  if (!isLegacyToken(deps, original)) throw permissionDenied()
  const { description: name, type, rules } = original
  const { catalog, clock, membership, lastContact } = deps
  const { result } = await catalog.execute(
    putLegacyToken({ id: randomUUID(), name, type, rules }, randomUUID(), clock.now()),
    cause,
  )
  // Consul reads the token for this, so it sends the headers of a read.
  return json({ ID: result }, 200, [
    'X-Consul-Index',
    String(catalog.tokens.topics.all().index),
    'X-Consul-Knownleader',
    String(membership.leader() !== ''),
    'X-Consul-Lastcontact',
    String(lastContact()),
  ])
}

function show(deps: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const { catalog, reads } = deps
  const id = required(request.rest, missing)
  return reads.respondUncached(request, catalog.tokens.topics.all(), () => {
    const token = catalog.tokens.withSecret(id)
    return builtJson(JSON.stringify(isLegacyToken(deps, token) ? [legacyTokenJson(token)] : []))
  })
}

function list(deps: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const { catalog, reads } = deps
  return reads.respondUncached(request, catalog.tokens.topics.all(), () => {
    const known = catalog.tokens.all().filter(token => isLegacyToken(deps, token))
    return mappedJsonList(known, legacyTokenJson)
  })
}

function translateToken({ catalog, clock }: RouteDeps, { rest }: ApiRequest): ApiResponse {
  const { rules } = liveToken(catalog, required(rest, 'Bad request: Missing token ID'), clock.now())
  if (rules === '') throw new MusterError('ACL_INVALID', 'The specified token does not have any rules set')
  return text(translateLegacyRules(rules))
}
