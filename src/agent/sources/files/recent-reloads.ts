import type { ReloadReport, ReloadSummary } from '../../api.js'

const maxReloads = 20

/** Recent reloads, newest first. Stores only summaries, since changes contain full definitions. */
export class RecentReloads {
  #summaries: readonly ReloadSummary[] = []

  get all(): readonly ReloadSummary[] {
    return this.#summaries
  }

  add({ number, cause, at, took, outcome, settings, changes, diagnostics }: ReloadReport): void {
    const count = (op: string): number => changes.filter(change => change.op === op).length
    const found = (severity: string): number => diagnostics.filter(one => one.severity === severity).length
    const summary: ReloadSummary = {
      ...{ number, cause, at, took, outcome, settings },
      ...{ added: count('add'), changed: count('change'), removed: count('remove') },
      ...{ errors: found('error'), warnings: found('warning') },
    }
    this.#summaries = [summary, ...this.#summaries].slice(0, maxReloads)
  }
}
