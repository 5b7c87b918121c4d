import type { Revisions } from '../types.js'

/**
 * A user event. Filters are RE2 expressions that each agent evaluates for itself, and `payload` is base64. '' means
 * none.
 */
export interface EventData {
  /** A UUID. */
  readonly id: string
  readonly name: string
  readonly payload: string
  readonly nodeFilter: string
  readonly serviceFilter: string
  readonly tagFilter: string
}

/** Events are ordered by the revision that created them. */
export interface UserEvent extends EventData, Revisions {}
