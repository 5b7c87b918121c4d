import { errorMessage } from '../common/errors.js'
import type { Clock } from '../common/clock.js'
import type { EtcdAdmin, EtcdStatus } from '../store/index.js'
import type { Counter, Metrics, Logger } from '../telemetry/index.js'
import { beginHistory, considerHistory, type HistoryState, type HistoryStep } from './consider-history.js'

/** What keeping etcd's history small takes. */
export interface HistoryParts {
  /** Asked for what may take longer than a look. */
  readonly admin: EtcdAdmin
  /** Of the database, in bytes. */
  readonly quota: number
  readonly clock: Clock
  readonly log: Logger
  readonly metrics: Metrics
}

/**
 * Sees to it that former values do not fill the database of an etcd. Its own compaction goes by time alone, so that
 * half an hour of writes, which may be many gigabytes, would stop all further ones; what happened all the same is
 * mended as far as there is room.
 */
export class History {
  readonly #parts: HistoryParts
  readonly #compactions: Counter
  #state: HistoryState
  #busy = false

  constructor(parts: HistoryParts) {
    this.#parts = parts
    this.#state = beginHistory(parts.quota)
    this.#compactions = parts.metrics.counter(
      'etcd.compactions',
      'Size-triggered compactions of the local etcd.',
    )
  }

  /** Takes a look at etcd and begins what it calls for. Looks that come while something is under way are left out. */
  look(status: EtcdStatus): void {
    if (this.#busy) return
    const { state, step } = considerHistory(this.#state, {
      ...status,
      at: this.#parts.clock.monotonic(),
      leads: status.leader === status.member,
    })
    this.#state = state
    if (step === undefined) return
    this.#busy = true
    void this.#take(step).finally(() => {
      this.#busy = false
    })
  }

  async #take(step: HistoryStep): Promise<void> {
    const { admin, log } = this.#parts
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
          await admin.disarm()
          log.warn('etcd accepts writes again: its database has free space')
      }
    } catch (error) {
      // The next look decides on it again.
      log.debug('etcd database maintenance failed', { step: step.do, reason: errorMessage(error) })
    }
  }
}
