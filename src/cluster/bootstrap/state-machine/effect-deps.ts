import type { Deferred } from '../../../lib/async/deferred.js'
import type { FormationEvent } from './event.js'
import type { FormationDeps } from '../formation-deps.js'
import type { MemberStore } from '../raft/member-store.js'

/** Pending start, leave and close calls. */
export interface PendingCalls {
  readonly start: Deferred<undefined>
  leave: Deferred<undefined> | undefined
  close: Deferred<undefined> | undefined
}

export interface EffectDeps extends FormationDeps {
  readonly store: MemberStore
  readonly pendingCalls: PendingCalls
  /** Reports an event from a job that is still running. */
  readonly dispatch: (event: FormationEvent) => void
}
