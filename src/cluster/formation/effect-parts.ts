import type { Deferred } from './deferred.js'
import type { Event } from './event.js'
import type { FormationParts } from './formation-parts.js'
import type { MemberStore } from './member-store.js'

/** Pending start, leave and close calls. */
export interface Waiting {
  readonly start: Deferred<undefined>
  leave: Deferred<undefined> | undefined
  close: Deferred<undefined> | undefined
}

export interface EffectParts extends FormationParts {
  readonly store: MemberStore
  readonly waiting: Waiting
  /** Reports an event from a job that is still running. */
  readonly tell: (event: Event) => void
}
