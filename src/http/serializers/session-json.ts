import type { Session } from '../../catalog/index.js'
import type { SessionJson } from '../../model/api/data.js'

const nanoseconds = 1e6

/**
 * A session in `/v1/session/*`. `Checks` is the legacy form of `NodeChecks` and `ServiceChecks`, present only if the
 * session used it.
 */
export const sessionJson = (session: Session): SessionJson => ({
  ID: session.id,
  Name: session.name,
  Node: session.node,
  LockDelay: Math.round(session.lockDelay * nanoseconds),
  Behavior: session.behavior,
  TTL: session.ttl,
  NodeChecks: session.nodeChecks,
  ServiceChecks:
    session.serviceChecks.length === 0 ? null : session.serviceChecks.map(id => ({ ID: id, Namespace: '' })),
  ...(session.checks.length > 0 && { Checks: session.checks }),
  CreateIndex: session.created,
  ModifyIndex: session.modified,
})
