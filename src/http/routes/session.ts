import { checkPermission, type ResultFilter } from '../../acl/policy/index.js'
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
import type { Deps } from '../deps.js'
import { waiting } from '../parameters.js'
import { agentHeader } from '../middleware/forwarding.js'
import type { ApiRequest, Route } from '../route.js'
import { required } from '../reads/selection.js'
import { readSessionCreation } from '../request/session-body.js'
import { sessionJson } from '../serializers/session-json.js'
import { mappedJsonList, type Content } from '../response/body-serializer.js'

/** Far more than any session's names, checks and few numbers need. */
const creationLimit = 64 * 1024

export const sessionRoutes = (deps: Deps): readonly Route[] => [...writeRoutes(deps), ...readRoutes(deps)]

const writeRoutes = (deps: Deps): readonly Route[] => [
  {
    path: '/v1/session/create',
    accepts: 'forwarded',
    PUT: {
      summary: 'Create a session',
      body: '`Name`, `Node`, `TTL`, `Behavior` (`release` or `delete`), `LockDelay` and `NodeChecks`, all optional.',
      needs: { decidedInside: '`session:write` on the node named in the body' },
      shows: 'nothing secret',
      answer: request => create(deps, request),
    },
    bodyLimit: () => creationLimit,
  },
  {
    path: '/v1/session/destroy/*',
    accepts: 'forwarded',
    PUT: {
      summary: 'Destroy a session',
      needs: { decidedInside: '`session:write` on the node of the session' },
      shows: 'nothing secret',
      answer: request => destroy(deps, request),
    },
  },
  {
    path: '/v1/session/renew/*',
    accepts: 'forwarded',
    PUT: {
      summary: 'Renew a session',
      needs: { decidedInside: '`session:write` on the node of the session' },
      shows: 'nothing secret',
      answer: request => renew(deps, request),
    },
  },
]

const readRoutes = (deps: Deps): readonly Route[] => [
  {
    path: '/v1/session/info/*',
    accepts: 'forwarded',
    GET: {
      summary: 'Show a session',
      parameters: waiting,
      needs: 'nothing',
      shows: ['session'],
      answer: request => info(deps, request),
    },
  },
  {
    path: '/v1/session/node/*',
    accepts: 'forwarded',
    GET: {
      summary: 'List the sessions of a node',
      parameters: waiting,
      needs: 'nothing',
      shows: ['session'],
      answer: request => listForNode(deps, request),
    },
  },
  {
    path: '/v1/session/list',
    accepts: 'forwarded',
    GET: {
      summary: 'List all sessions',
      parameters: waiting,
      needs: 'nothing',
      shows: ['session'],
      answer: request => list(deps, request),
    },
  },
]

async function create({ catalog, settings }: Deps, { body, header, caller }: ApiRequest): Promise<ApiResponse> {
  const { nodeName, sessionTtlMin } = settings()
  const session = readSessionCreation(body, randomUUID(), header(agentHeader) ?? nodeName)
  const { result } = await catalog.execute(
    guarded(caller, createSession(session, sessionTtlMin), state => {
      authorizeNodeWrite(caller, state, session.node, 'session')
    }),
  )
  return json({ ID: result })
}

async function destroy({ catalog }: Deps, request: ApiRequest): Promise<ApiResponse> {
  const id = sessionId(request)
  await catalog.execute(
    guarded(request.caller, destroySession(id), state => {
      requireSessionWrite(state, request, id)
    }),
  )
  return json(true)
}

async function renew({ catalog }: Deps, request: ApiRequest): Promise<ApiResponse> {
  const id = sessionId(request)
  requireSessionWrite(catalog, request, id)
  const session = await catalog.renewSession(id)
  return session === undefined ? text(`Session id '${id}' not found`, 404) : json([sessionJson(session)])
}

function info({ catalog, reads }: Deps, request: ApiRequest): Promise<ApiResponse> {
  const id = sessionId(request)
  return reads.answer(request, {
    topic: catalog.sessions.topics.one(id),
    shapedBy: [],
    build: (_isClientWaiting, aclFilter) => {
      const session = catalog.sessions.get(id)
      return builtSessions(session === undefined ? [] : [session], aclFilter)
    },
  })
}

function listForNode({ catalog, reads }: Deps, request: ApiRequest): Promise<ApiResponse> {
  const node = required(request.rest, 'Missing node name')
  return reads.answer(request, {
    topic: catalog.sessions.topics.ofNode(node),
    shapedBy: [],
    build: (_isClientWaiting, aclFilter) => builtSessions(catalog.sessions.ofNode(node), aclFilter),
  })
}

const list = ({ catalog, reads }: Deps, request: ApiRequest): Promise<ApiResponse> =>
  reads.answer(request, {
    topic: catalog.sessions.topics.all(),
    shapedBy: [],
    build: (_isClientWaiting, aclFilter) => builtSessions(catalog.sessions.all(), aclFilter),
  })

const builtSessions = (sessions: readonly Session[], aclFilter: ResultFilter): Content =>
  mappedJsonList(
    aclFilter.of(sessions, ({ node }) => aclFilter.sees('session', node)),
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
