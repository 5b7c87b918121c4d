import { checkPermission, type AclFilter } from '../../policy/index.js'
import { randomUUID } from 'node:crypto'
import {
  assertSessionId,
  authorizeNodeWrite,
  createSession,
  destroySession,
  type CatalogReads,
  type Session,
  guarded,
} from '../../catalog/index.js'
import { json, text, type ApiResponse } from '../response/api-response.js'
import type { RouteDeps } from '../deps.js'
import { waiting } from '../parameters.js'
import { agentHeader } from '../middleware/forwarding.js'
import type { ApiRequest, Route } from '../route.js'
import { required } from '../reads/selection.js'
import { readSessionCreation } from '../request/session-body.js'
import { sessionJson } from '../serializers/session-json.js'
import { mappedJsonList, type ResponseContent } from '../response/body-serializer.js'

/** Far more than any session's names, checks and few numbers need. */
const creationLimit = 64 * 1024

export const sessionRoutes = (deps: RouteDeps): readonly Route[] => [...writeRoutes(deps), ...readRoutes(deps)]

const writeRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/session/create',
    accepts: 'forwarded',
    createsSession: true,
    PUT: {
      summary: 'Create a session',
      body: '`Name`, `Node`, `TTL`, `Behavior` (`release` or `delete`), `LockDelay` and `NodeChecks`, all optional.',
      requires: { checkedByHandler: '`session:write` on the node named in the body' },
      filtersBy: 'nothing',
      handler: request => create(deps, request),
    },
    bodyLimit: () => creationLimit,
  },
  {
    path: '/v1/session/destroy/*',
    accepts: 'forwarded',
    PUT: {
      summary: 'Destroy a session',
      requires: { checkedByHandler: '`session:write` on the node of the session' },
      filtersBy: 'nothing',
      handler: request => destroy(deps, request),
    },
  },
  {
    path: '/v1/session/renew/*',
    accepts: 'forwarded',
    PUT: {
      summary: 'Renew a session',
      requires: { checkedByHandler: '`session:write` on the node of the session' },
      filtersBy: 'nothing',
      handler: request => renew(deps, request),
    },
  },
]

const readRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/session/info/*',
    accepts: 'forwarded',
    GET: {
      summary: 'Show a session',
      parameters: waiting,
      requires: 'nothing',
      filtersBy: ['session'],
      reads: () => [{ resource: 'session', isHidden: true }],
      handler: request => info(deps, request),
    },
  },
  {
    path: '/v1/session/node/*',
    accepts: 'forwarded',
    GET: {
      summary: 'List the sessions of a node',
      parameters: waiting,
      requires: 'nothing',
      filtersBy: ['session'],
      reads: ({ rest }) => [{ resource: 'session', name: rest }],
      handler: request => listForNode(deps, request),
    },
  },
  {
    path: '/v1/session/list',
    accepts: 'forwarded',
    GET: {
      summary: 'List all sessions',
      parameters: waiting,
      requires: 'nothing',
      filtersBy: ['session'],
      handler: request => list(deps, request),
    },
  },
]

async function create(
  { catalog, settings }: RouteDeps,
  { body, header, caller, cause }: ApiRequest,
): Promise<ApiResponse> {
  const { nodeName, sessionTtlMin } = settings()
  const session = readSessionCreation(body, randomUUID(), header(agentHeader) ?? nodeName)
  const { result } = await catalog.execute(
    guarded(caller, createSession(session, sessionTtlMin), state => {
      authorizeNodeWrite(caller, state, session.node, 'session')
    }),
    cause,
  )
  return json({ ID: result })
}

async function destroy({ catalog }: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const id = sessionId(request)
  await catalog.execute(
    guarded(request.caller, destroySession(id), state => {
      requireSessionWrite(state, request, id)
    }),
    request.cause,
  )
  return json(true)
}

async function renew({ catalog }: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const id = sessionId(request)
  requireSessionWrite(catalog, request, id)
  const session = await catalog.renewSession(id)
  return session === undefined ? text(`Session id '${id}' not found`, 404) : json([sessionJson(session)])
}

function info({ catalog, reads }: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const id = sessionId(request)
  return reads.respond(request, {
    topic: catalog.sessions.topics.one(id),
    varyBy: [],
    build: (_isClientWaiting, aclFilter) => {
      const session = catalog.sessions.get(id)
      return builtSessions(session === undefined ? [] : [session], aclFilter)
    },
  })
}

function listForNode({ catalog, reads }: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const node = required(request.rest, 'Missing node name')
  return reads.respond(request, {
    topic: catalog.sessions.topics.ofNode(node),
    varyBy: [],
    build: (_isClientWaiting, aclFilter) => builtSessions(catalog.sessions.ofNode(node), aclFilter),
  })
}

const list = ({ catalog, reads }: RouteDeps, request: ApiRequest): Promise<ApiResponse> =>
  reads.respond(request, {
    topic: catalog.sessions.topics.all(),
    varyBy: [],
    build: (_isClientWaiting, aclFilter) => builtSessions(catalog.sessions.all(), aclFilter),
  })

const builtSessions = (sessions: readonly Session[], aclFilter: AclFilter): ResponseContent =>
  mappedJsonList(
    aclFilter.of(sessions, ({ node }) => aclFilter.canRead('session', node)),
    sessionJson,
  )

/** An unknown session passes, since operations on it have no effect. */
function requireSessionWrite(catalog: Pick<CatalogReads, 'sessions'>, { caller }: ApiRequest, id: string): void {
  const session = catalog.sessions.get(id)
  if (session !== undefined) checkPermission(caller, 'session', 'write', { found: session.node, by: id })
}

function sessionId({ rest, consul }: ApiRequest): string {
  const id = required(rest, 'Missing session')
  if (consul.validatesSessionIds) assertSessionId(id)
  return id
}
