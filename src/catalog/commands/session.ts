import { formatDuration, milliseconds, parseDuration, type Duration } from '../../lib/time/duration.js'
import { MusterError } from '../../lib/errors.js'
import type { CatalogCommand } from '../api.js'
import { noValue } from '../fields.js'
import { nodeSessionKey, sessionKey } from '../keys.js'
import { encodeSession } from '../sessions/session-codec.js'
import { tracksSession } from '../sessions/session-checks.js'
import { uuidError } from '../uuid-error.js'
import { checksOf, type SessionBehavior, type SessionData } from '../sessions/types.js'
import { drafted } from './draft.js'
import { invalidateSession } from './invalidate-session.js'

/** `behavior` is the client's unvalidated value, or '' for the default. */
export interface SessionRequest extends Omit<SessionData, 'behavior'> {
  readonly behavior: string
}

/** Maximum session TTL, as in Consul. */
const maxTtl = milliseconds(24 * 3_600_000)

/**
 * Creates a session and returns its ID. The node and checks must exist, and the checks must not be critical unless
 * they track this session. Rejects with SESSION_INVALID and Consul's message.
 * @param minTtl the `session_ttl_min` setting
 */
export const createSession = (request: SessionRequest, minTtl: Duration): CatalogCommand<string> =>
  drafted(draft => {
    if (request.node === '') throw invalid('Must provide Node')
    const behavior = behaviorOf(request.behavior)
    assertTtl(request.ttl, minTtl)
    const node = draft.nodeNamed(request.node)
    if (node === undefined) throw invalid('apply failed: Missing node registration')
    draft.requireNode(node.node)
    for (const id of checksOf(request)) {
      const check = draft.state.checks.get(node.node, id)
      if (check === undefined) throw invalid(`apply failed: Missing check '${id}' registration`)
      if (check.status === 'critical' && !tracksSession(check, request))
        throw invalid(`apply failed: Check '${id}' is in critical state`)
      draft.requireCheckUnchanged(check)
    }
    const session: SessionData = { ...request, node: node.node, behavior }
    draft.put(sessionKey(session.id), encodeSession(session))
    draft.put(nodeSessionKey(node.node, session.id), noValue)
    draft.updateSessionChecks(session, 'passing')
    return session.id
  })

/** Invalidates a session if `shouldDestroy` returns true at planning time. Returns whether it did. */
export const destroySession = (id: string, shouldDestroy: () => boolean = () => true): CatalogCommand<boolean> =>
  drafted(draft => {
    const session = draft.state.sessions.get(id)
    if (session === undefined || !shouldDestroy()) return false
    invalidateSession(draft, session)
    return true
  })

/** @throws MusterError SESSION_INVALID if the ID is malformed */
export function assertSessionId(id: string): void {
  const problem = uuidError(id)
  if (problem !== undefined) throw invalid(`failed session lookup: ${problem}`)
}

function behaviorOf(text: string): SessionBehavior {
  if (text === '') return 'release'
  if (text !== 'release' && text !== 'delete') throw invalid(`Invalid Behavior setting '${text}'`)
  return text
}

function assertTtl(text: string, minTtl: Duration): void {
  if (text === '') return
  const ttl = parseDuration(text)
  if (ttl === undefined) throw invalid(`Session TTL '${text}' invalid: time: invalid duration ${JSON.stringify(text)}`)
  if (ttl === 0 || (ttl >= minTtl && ttl <= maxTtl)) return
  throw invalid(
    `Invalid Session TTL '${Math.round(ttl * 1e6)}', must be between [${formatDuration(minTtl)}=${formatDuration(maxTtl)}]`,
  )
}

const invalid = (message: string): MusterError => new MusterError('SESSION_INVALID', message)
