import { formatDuration, milliseconds, parseDuration, type Duration } from '../../lib/time/duration.js'
import { MusterError } from '../../lib/errors.js'
import type { Command } from '../api.js'
import { noValue } from '../fields.js'
import { nodeSessionKey, sessionKey } from '../keys.js'
import { encodeSession } from '../sessions/session-codec.js'
import { followsSession } from '../sessions/session-checks.js'
import { uuidError } from '../uuid-error.js'
import { checksOf, type SessionBehavior, type SessionData } from '../sessions/types.js'
import { drafted } from './draft.js'
import { endSession } from './end-session.js'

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
export const createSession = (request: SessionRequest, minTtl: Duration): Command<string> =>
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
      if (check.status === 'critical' && !followsSession(check, request))
        throw invalid(`apply failed: Check '${id}' is in critical state`)
      draft.relyOn(check)
    }
    const session: SessionData = { ...request, node: node.node, behavior }
    draft.put(sessionKey(session.id), encodeSession(session))
    draft.put(nodeSessionKey(node.node, session.id), noValue)
    draft.reportSession(session, 'passing')
    return session.id
  })

/** Invalidates a session if `shouldDestroy` returns true at planning time. Returns whether it did. */
export const destroySession = (id: string, still: () => boolean = () => true): Command<boolean> =>
  drafted(draft => {
    const session = draft.state.sessions.get(id)
    if (session === undefined || !still()) return false
    endSession(draft, session)
    return true
  })

/** @throws MusterError SESSION_INVALID if the ID is malformed */
export function assertSessionId(id: string): void {
  const fault = uuidError(id)
  if (fault !== undefined) throw invalid(`failed session lookup: ${fault}`)
}

function behaviorOf(written: string): SessionBehavior {
  if (written === '') return 'release'
  if (written !== 'release' && written !== 'delete') throw invalid(`Invalid Behavior setting '${written}'`)
  return written
}

function assertTtl(written: string, minTtl: Duration): void {
  if (written === '') return
  const ttl = parseDuration(written)
  if (ttl === undefined)
    throw invalid(`Session TTL '${written}' invalid: time: invalid duration ${JSON.stringify(written)}`)
  if (ttl === 0 || (ttl >= minTtl && ttl <= maxTtl)) return
  throw invalid(
    `Invalid Session TTL '${Math.round(ttl * 1e6)}', must be between [${formatDuration(minTtl)}=${formatDuration(maxTtl)}]`,
  )
}

const invalid = (message: string): MusterError => new MusterError('SESSION_INVALID', message)
