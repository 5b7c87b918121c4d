import type { StatusChange } from '../api.js'
import type { LocalChange, LocalState } from '../local-state.js'
import { summarizeOutput } from './status-log.js'

/** Status changes retained per check: enough to show flapping, yet little memory for thousands of checks. */
const maxChanges = 20

/** Retains the recent status changes of each check, in memory only. */
export class CheckHistory {
  readonly #local: LocalState
  readonly #now: () => number
  readonly #changes = new Map<string, readonly StatusChange[]>()

  /**
   * `now` returns Unix milliseconds. Create this before any check is registered, since it only records changes that it
   * observes.
   */
  constructor(local: LocalState, now: () => number) {
    this.#local = local
    this.#now = now
    local.subscribe(change => {
      this.#changed(change)
    })
  }

  /** Returns a check's status changes, newest first. The first is the current status. Empty for an unknown check. */
  of(checkId: string): readonly StatusChange[] {
    return (this.#changes.get(checkId) ?? []).toReversed()
  }

  #changed({ kind, id, op, old }: LocalChange): void {
    if (kind !== 'check') return
    const check = this.#local.checks().get(id)
    if (op === 'gone' || check === undefined) {
      this.#changes.delete(id)
      return
    }
    const known = this.#changes.get(id)
    const last = known?.at(-1)
    const change = { status: check.status, at: check.since ?? this.#now(), output: summarizeOutput(check.output) }
    if (known === undefined) this.#changes.set(id, [change])
    // Most checks change only once, when they first pass. `push` would over-allocate the array.
    else if (old !== undefined) this.#changes.set(id, known.concat(change).slice(-maxChanges))
    else if (last?.output === '') this.#changes.set(id, known.with(-1, { ...last, output: change.output }))
  }
}
