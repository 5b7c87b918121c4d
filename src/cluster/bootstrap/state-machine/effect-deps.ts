import type { Deferred } from '../../../lib/async/deferred.js'
import type { FormationEvent } from './event.js'
import type { FormationDeps } from '../formation-deps.js'
import type { MemberStore } from '../raft/member-store.js'

/** The promises that callers of the formation's start, leave and close wait on. Undefined if there is no such call. */
export interface PendingCalls {
  readonly start: Deferred<undefined>
  leave: Deferred<undefined> | undefined
  close: Deferred<undefined> | undefined
}

/** What the side effects of the cluster formation state machine (steps.ts and jobs.ts) work with. */
export interface EffectDeps extends FormationDeps {
  readonly store: MemberStore
  readonly pendingCalls: PendingCalls
  /** The step `request-etcd-stop` stores the promise of etcd's shutdown here, and the job `stop-etcd` awaits it. */
  readonly etcdStop: { promise: Promise<void> }
  /** Sends the state machine a progress event from an asynchronous side effect that is still running. */
  readonly dispatch: (event: FormationEvent) => void
}
