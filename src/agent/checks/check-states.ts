import type { Clock, Timer } from '../../lib/async/clock.js'
import type { LocalChange, LocalState } from '../local-state.js'
import type { PersistedStatus } from '../persistence/persisted-format.js'
import type { Differences } from '../reconcile/compare.js'
import { initialStates, type InitialState } from './initial-states.js'
import { identityOf } from './same-check.js'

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
  readonly bootId?: string | undefined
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

  /** See {@link initialStates}. Call it before the differences are applied. */
  initialStates(
    checks: Differences['checks'],
    registered: ReadonlySet<string>,
  ): ReadonlyMap<string, InitialState | undefined> {
    const { bootId, clock } = this.#deps
    const stateOf = (id: string) => this.#stateOf(id)
    return initialStates(checks, { persisted: this.#persisted, stateOf, registered, bootId, now: clock.now() })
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
    this.#outputs.delete(checkId)
    const state = this.#stateOf(checkId)
    if (state !== undefined) this.#deps.save(checkId, state)
  }

  /** Saves pending outputs and unsubscribes. */
  close(): void {
    this.#subscription.close()
    this.#timer?.cancel()
    this.#saveOutputs()
  }

  #stateOf(checkId: string): PersistedStatus | undefined {
    const { local, ttlDeadline, bootId } = this.#deps
    const check = local.checks().get(checkId)
    if (check?.definition === undefined) return undefined
    const expires = check.type === 'ttl' ? ttlDeadline(checkId) : undefined
    return {
      status: check.status,
      output: check.output,
      reported: local.hasReported(checkId),
      ...(expires !== undefined && { expires }),
      ...(check.since !== undefined && { since: check.since }),
      ...(check.origin.originalId !== undefined && { originalId: check.origin.originalId }),
      identity: identityOf(check.definition),
      ...(bootId !== undefined && { bootId }),
    }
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
    } else if (op !== 'put') this.save(id)
  }

  #saveOutputs(): void {
    this.#timer = undefined
    for (const id of [...this.#outputs]) this.save(id)
  }
}
