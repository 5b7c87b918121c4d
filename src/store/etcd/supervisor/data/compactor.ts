import { errorMessage } from '../../../../lib/errors.js'
import type { Clock } from '../../../../lib/async/clock.js'
import type { EtcdAdmin, EtcdStatus } from '../../../index.js'
import type { Counter, Metrics, Logger } from '../../../../lib/telemetry/index.js'
import {
  initialCompactionState,
  planCompaction,
  type CompactionState,
  type CompactionStep,
} from './compaction-policy.js'
import type { EtcdSpace } from './headroom.js'

export interface EtcdCompactorDeps {
  /** Used for operations that may take longer than a probe. */
  readonly admin: EtcdAdmin
  readonly space: EtcdSpace
  readonly clock: Clock
  readonly log: Logger
  readonly metrics: Metrics
}

/**
 * Keeps old revisions from filling etcd's database. etcd's own compaction is purely time-based, and half an hour of
 * writes can be many gigabytes, which would block all further writes. If the quota is reached anyway, this recovers as
 * far as space allows.
 */
export class EtcdCompactor {
  readonly #deps: EtcdCompactorDeps
  readonly #compactions: Counter
  #state: CompactionState
  #busy = false

  constructor(deps: EtcdCompactorDeps) {
    this.#deps = deps
    this.#state = initialCompactionState(deps.space)
    this.#compactions = deps.metrics.counter('etcd.compactions', 'Size-triggered compactions of the local etcd.')
  }

  /** Starts the maintenance step that a status sample calls for. Samples that arrive during a step are ignored. */
  observe(status: EtcdStatus): void {
    if (this.#busy) return
    const { state, step } = planCompaction(this.#state, {
      ...status,
      at: this.#deps.clock.monotonic(),
      isLeader: status.leader === status.member,
    })
    this.#state = state
    if (step === undefined) return
    this.#busy = true
    void this.#runStep(step).finally(() => {
      this.#busy = false
    })
  }

  async #runStep(step: CompactionStep): Promise<void> {
    const { admin, log } = this.#deps
    try {
      switch (step.do) {
        case 'compact':
          await admin.compact(step.revision)
          this.#compactions.add()
          log.debug('compacted etcd history because of its size', { revision: step.revision })
          break
        case 'defragment':
          log.warn('defragmenting etcd: the database has reached its quota but has reclaimable space')
          await admin.defragment()
          break
        case 'disarm':
          await admin.clearNoSpaceAlarm()
          log.warn('etcd accepts writes again: its database has free space')
      }
    } catch (error) {
      // The next sample retries the step if it is still needed.
      log.debug('etcd database maintenance failed', { step: step.do, reason: errorMessage(error) })
    }
  }
}
