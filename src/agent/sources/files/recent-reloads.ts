import type { Clock } from '../../../lib/async/clock.js'
import type { AutomaticReload, ReloadReport, ReloadSummary } from '../../api.js'

const maxSummaries = 20
/** How long the changes of an automatic reload are retained, in milliseconds. */
const retentionMs = 60_000
/** The oldest automatic reloads are dropped beyond this many changes. The newest one is always retained. */
const maxRetainedChanges = 10_000

/** The summaries of the last reloads, and the changes that the file watcher has applied in the last minute. */
export class RecentReloads {
  readonly #clock: Clock
  #summaries: readonly ReloadSummary[] = []
  #automatic: { readonly reload: AutomaticReload; readonly expiresAt: number }[] = []

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Newest first. */
  get summaries(): readonly ReloadSummary[] {
    return this.#summaries
  }

  /** Oldest first. */
  get automatic(): readonly AutomaticReload[] {
    this.#prune()
    return this.#automatic.map(({ reload }) => reload)
  }

  add(report: ReloadReport): void {
    const { number, cause, at, settings, changes } = report
    this.#summaries = [summaryOf(report), ...this.#summaries].slice(0, maxSummaries)
    if (cause === 'file' && changes.length + settings.length > 0)
      this.#automatic.push({
        reload: { number, at, settings, changes },
        expiresAt: this.#clock.monotonic() + retentionMs,
      })
    this.#prune()
  }

  #prune(): void {
    const now = this.#clock.monotonic()
    let newer = 0
    const lastDropped = this.#automatic.findLastIndex(({ reload: { changes, settings }, expiresAt }) => {
      const isDropped = expiresAt <= now || newer >= maxRetainedChanges
      newer += changes.length + settings.length
      return isDropped
    })
    this.#automatic = this.#automatic.slice(lastDropped + 1)
  }
}

/** Omits the changes, which contain full definitions. */
function summaryOf({ number, cause, at, took, outcome, settings, changes, diagnostics }: ReloadReport): ReloadSummary {
  const count = (op: string): number => changes.filter(change => change.op === op).length
  const found = (severity: string): number => diagnostics.filter(one => one.severity === severity).length
  return {
    number,
    cause,
    at,
    took,
    outcome,
    settings,
    added: count('add'),
    changed: count('change'),
    removed: count('remove'),
    errors: found('error'),
    warnings: found('warning'),
  }
}
