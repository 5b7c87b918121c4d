import type { Duration } from '../../lib/time/duration.js'
import { fieldTable, required, requiredOneOf, type DataOf } from '../../model/catalog/field-table.js'
import type { Revisions } from '../types.js'

/** What happens to a session's locked keys when it is invalidated. */
export type SessionBehavior = 'release' | 'delete'

/**
 * `ttl` is stored as written (`60s`), or '' for none. `nodeChecks`, `serviceChecks` and the legacy `checks` are IDs of
 * checks on the node that must not be critical. `lockDelay` is reported as given but capped at a minute when applied.
 */
export const sessionFields = fieldTable({
  id: required('string'),
  name: required('string'),
  node: required('string'),
  lockDelay: required<'number', Duration>('number'),
  behavior: requiredOneOf('release', 'delete'),
  ttl: required('string'),
  nodeChecks: required('strings'),
  serviceChecks: required('strings'),
  checks: required('strings'),
})

export type SessionData = DataOf<typeof sessionFields>

/** Sessions are immutable. */
export interface Session extends SessionData, Revisions {}

/** Listens for session creation, invalidation and renewal. */
export interface SessionListener {
  onCreated(session: Session): void
  onInvalidated(id: string): void
  onRenewed(id: string): void
}

/** Returns the IDs of all checks that a session depends on. */
export const checksOf = ({
  nodeChecks,
  serviceChecks,
  checks,
}: Pick<SessionData, 'nodeChecks' | 'serviceChecks' | 'checks'>): ReadonlySet<string> =>
  new Set([...nodeChecks, ...serviceChecks, ...checks])
