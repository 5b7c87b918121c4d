import type { Clock, Timer } from '../../lib/async/clock.js'
import type { CheckDefinition } from '../../config/index.js'
import type { LocalChange, LocalState, RestoredStatus } from '../local-state.js'
import type { PersistedStatus } from '../persistence/persisted-format.js'

/**
 * Interval for persisting output-only changes, in milliseconds. Outputs may change with every run and do not affect
 * health.
 */
const outputSaveIntervalMs = 30_000

export interface CheckStatesDependencies {
  readonly local: LocalState
  readonly save: (checkId: string, status: PersistedStatus | undefined) => void
  /** Returns when a running TTL check expires, in Unix milliseconds. */
  readonly ttlDeadline: (checkId: string) => number | undefined
  readonly clock: Clock
}

/**
 * Persists check states so that a restart does not turn checks critical. Status changes and TTL updates are saved
 * immediately; output-only changes of polled checks are batched for 30 seconds.
 */
export class CheckStates {
  readonly #deps: CheckStatesDependencies
  readonly #outputs = new Set<string>()
  readonly #subscription: { close(): void }
  #persisted: ReadonlyMap<string, PersistedStatus>
  #timer: Timer | undefined

  /** `persisted` holds the states of the previous process. */
  constructor(deps: CheckStatesDependencies, persisted: ReadonlyMap<string, PersistedStatus>) {
    this.#deps = deps
    this.#persisted = persisted
    this.#subscription = deps.local.subscribe(change => {
      this.#changed(change)
    })
  }

  /**
   * Returns a check's persisted status and output. A TTL check that expired while the agent was down is critical.
   * Returns undefined for a check that never reported, so it starts with its declared status.
   */
  restore(definition: CheckDefinition): RestoredStatus | undefined {
    const persisted = this.#persisted.get(definition.id)
    if (persisted === undefined) return undefined
    if (
      definition.kind.type === 'ttl'
      && this.expires(definition.id) !== undefined
      && (persisted.expires ?? 0) <= this.#deps.clock.now()
    ) {
      const output =
        persisted.output === ''
          ? 'TTL expired'
          : `TTL expired (last output before timeout follows): ${persisted.output}`
      const statusChanged = persisted.status !== 'critical'
      const since = statusChanged ? persisted.expires : persisted.since
      return {
        status: 'critical',
        output,
        reported: true,
        ...(since !== undefined && { since }),
        ...(statusChanged && { old: persisted.status }),
      }
    }
    return persisted.reported ? persisted : undefined
  }

  /** Returns the persisted deadline of a TTL check. Available until {@link discardPersisted} is called. */
  expires(checkId: string): number | undefined {
    return this.#persisted.get(checkId)?.expires
  }

  /** Call after restoring all checks. Discards the remaining persisted states, including on disk. */
  discardPersisted(): void {
    const { local, save } = this.#deps
    for (const id of this.#persisted.keys()) if (!local.checks().has(id)) save(id, undefined)
    this.#persisted = new Map()
  }

  /**
   * Saves a check's current state. Needed for a TTL update that only moves the deadline, of which the local state does
   * not notify.
   */
  save(checkId: string): void {
    const { local, save, ttlDeadline } = this.#deps
    this.#outputs.delete(checkId)
    const check = local.checks().get(checkId)
    if (check?.definition === undefined) return
    const expires = check.type === 'ttl' ? ttlDeadline(checkId) : undefined
    const reported = local.hasReported(checkId)
    if (!reported && expires === undefined) return
    save(checkId, {
      status: check.status,
      output: check.output,
      reported,
      ...(expires !== undefined && { expires }),
      ...(check.since !== undefined && { since: check.since }),
    })
  }

  /** Saves pending outputs and unsubscribes. */
  close(): void {
    this.#subscription.close()
    this.#timer?.cancel()
    this.#saveOutputs()
  }

  #changed({ kind, id, op }: LocalChange): void {
    if (kind !== 'check') return
    if (op === 'gone') {
      this.#outputs.delete(id)
      this.#deps.save(id, undefined)
    } else if (op === 'output' && this.#deps.local.checks().get(id)?.type !== 'ttl') {
      this.#outputs.add(id)
      this.#timer ??= this.#deps.clock.after(outputSaveIntervalMs, () => {
        this.#saveOutputs()
      })
    } else this.save(id)
  }

  #saveOutputs(): void {
    this.#timer = undefined
    for (const id of [...this.#outputs]) this.save(id)
  }
}
