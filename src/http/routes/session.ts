import { checkMay, type Sight } from '../../acl/index.js'
import { randomUUID } from 'node:crypto'
import {
  assertSessionId,
  checkMayOnNode,
  createSession,
  destroySession,
  type CatalogReads,
  type Session,
  guarded,
} from '../../catalog/index.js'
import { json, text, type Answer } from '../answer/answer.js'
import type { Deps } from '../deps.js'
import { waiting } from '../parameters.js'
import { agentHeader } from '../rules/forwarding.js'
import type { ApiRequest, Route } from '../route.js'
import { required } from '../reads/selection.js'
import { readSessionCreation } from '../request/session-body.js'
import { sessionView } from '../views/session-views.js'
import { viewList, type Content } from '../answer/body-serializer.js'

/** Far more than any session's names, checks and few numbers need. */
const creationLimit = 64 * 1024

export const sessionRoutes = (deps: Deps): readonly Route[] => [...changing(deps), ...showing(deps)]

const changing = (deps: Deps): readonly Route[] => [
  {
    path: '/v1/session/create',
    reach: 'handed-on',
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
    reach: 'handed-on',
    PUT: {
      summary: 'Destroy a session',
      needs: { decidedInside: '`session:write` on the node of the session' },
      shows: 'nothing secret',
      answer: request => destroy(deps, request),
    },
  },
  {
    path: '/v1/session/renew/*',
    reach: 'handed-on',
    PUT: {
      summary: 'Renew a session',
      needs: { decidedInside: '`session:write` on the node of the session' },
      shows: 'nothing secret',
      answer: request => renew(deps, request),
    },
  },
]

const showing = (deps: Deps): readonly Route[] => [
  {
    path: '/v1/session/info/*',
    reach: 'handed-on',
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
    reach: 'handed-on',
    GET: {
      summary: 'List the sessions of a node',
      parameters: waiting,
      needs: 'nothing',
      shows: ['session'],
      answer: request => ofNode(deps, request),
    },
  },
  {
    path: '/v1/session/list',
    reach: 'handed-on',
    GET: {
      summary: 'List all sessions',
      parameters: waiting,
      needs: 'nothing',
      shows: ['session'],
      answer: request => list(deps, request),
    },
  },
]

async function create({ catalog, settings }: Deps, { body, header, caller }: ApiRequest): Promise<Answer> {
  const { nodeName, sessionTtlMin } = settings()
  const session = readSessionCreation(body, randomUUID(), header(agentHeader) ?? nodeName)
  const { result } = await catalog.execute(
    guarded(caller, createSession(session, sessionTtlMin), state => {
      checkMayOnNode(caller, state, session.node, 'session')
    }),
  )
  return json({ ID: result })
}

async function destroy({ catalog }: Deps, request: ApiRequest): Promise<Answer> {
  const id = sessionId(request)
  await catalog.execute(
    guarded(request.caller, destroySession(id), state => {
      checkWritesSession(state, request, id)
    }),
  )
  return json(true)
}

async function renew({ catalog }: Deps, request: ApiRequest): Promise<Answer> {
  const id = sessionId(request)
  checkWritesSession(catalog, request, id)
  const session = await catalog.renewSession(id)
  return session === undefined ? text(`Session id '${id}' not found`, 404) : json([sessionView(session)])
}

function info({ catalog, reads }: Deps, request: ApiRequest): Promise<Answer> {
  const id = sessionId(request)
  return reads.answer(request, {
    topic: catalog.sessions.topics.one(id),
    shapedBy: [],
    build: (_isWanted, sight) => {
      const session = catalog.sessions.get(id)
      return builtSessions(session === undefined ? [] : [session], sight)
    },
  })
}

function ofNode({ catalog, reads }: Deps, request: ApiRequest): Promise<Answer> {
  const node = required(request.rest, 'Missing node name')
  return reads.answer(request, {
    topic: catalog.sessions.topics.ofNode(node),
    shapedBy: [],
    build: (_isWanted, sight) => builtSessions(catalog.sessions.ofNode(node), sight),
  })
}

const list = ({ catalog, reads }: Deps, request: ApiRequest): Promise<Answer> =>
  reads.answer(request, {
    topic: catalog.sessions.topics.all(),
    shapedBy: [],
    build: (_isWanted, sight) => builtSessions(catalog.sessions.all(), sight),
  })

const builtSessions = (sessions: readonly Session[], sight: Sight): Content =>
  viewList(
    sight.of(sessions, ({ node }) => sight.sees('session', node)),
    sessionView,
  )

/** An unknown session passes, since operations on it have no effect. */
function checkWritesSession(catalog: Pick<CatalogReads, 'sessions'>, { caller }: ApiRequest, id: string): void {
  const session = catalog.sessions.get(id)
  if (session !== undefined) checkMay(caller, 'session', 'write', { found: session.node, by: id })
}

function sessionId({ rest }: ApiRequest): string {
  const id = required(rest, 'Missing session')
  assertSessionId(id)
  return id
}
