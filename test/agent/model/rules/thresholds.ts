// A polled check changes its status exactly when enough results in a row say so.
import { describe, isPolled, threshold } from '../entries.js'
import type { RunningCheck, Snapshot } from '../snapshot.js'
import { violated } from './violation.js'

export class ThresholdRules {
  /** The results of each check since it last changed, by ID. */
  #results = new Map<string, readonly string[]>()

  verify(before: Snapshot, now: Snapshot): void {
    const results = new Map<string, readonly string[]>()
    for (const check of now.checks.values()) {
      const previous = before.checks.get(check.id)
      if (previous === undefined || !isUndisturbed(check, previous, before, now)) continue
      const latest = now.probeEvents.filter(({ probe, status }) => probe === check.probe && status !== 'started')
      const all = [...(this.#results.get(check.id) ?? []), ...latest.map(({ status }) => status)]
      results.set(check.id, all)
      const needed = check.option === 'thresholds' ? threshold : 1
      if (latest.length !== 1 || all.length < needed) continue
      const last = new Set(all.slice(-needed))
      const expected = last.size === 1 ? all.at(-1) : previous.status
      if (check.status !== expected)
        violated('threshold', `${describe(check)} is ${check.status} after ${all.join(', ')}`)
    }
    this.#results = results
  }
}

/** A target cannot tell which of several equal checks has contacted it, and an edit starts the count again. */
function isUndisturbed(check: RunningCheck, previous: RunningCheck, before: Snapshot, now: Snapshot): boolean {
  const isAlone = ({ checks }: Snapshot) =>
    [...checks.values()].filter(({ probe }) => probe === check.probe).length === 1
  const isSame = describe(previous) === describe(check) && previous.container === check.container
  // The failures of a script are ignored while its check waits for its removal.
  const file = now.declared.checks.get(check.id)?.file ?? ''
  if (check.probe.startsWith('script') && now.waiting.includes(file)) return false
  return isPolled(check) && isSame && now.start === undefined && isAlone(before) && isAlone(now)
}
