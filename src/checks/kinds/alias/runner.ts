import type { Clock, Timer } from '../../../lib/async/clock.js'
import type { CheckDefinition } from '../../schema/index.js'
import { firstBytes } from '../../../lib/http/first-bytes.js'
import { RunRecord, type Runs } from '../../../model/run-record.js'
import type { AliasSource, AliasState, AliasTarget, CheckResult, RunnerDependencies } from '../../types.js'
import { redefine } from '../../redefine.js'
import { critical } from '../../results.js'

/** Aliases are evaluated at this interval even without a reported change. */
const sweepIntervalMs = 60_000

interface Alias {
  definition: CheckDefinition
  readonly target: AliasTarget
  readonly runs: RunRecord
  last: CheckResult | undefined
}

/**
 * Evaluates alias checks after any change to their possible targets (once per tick) and every minute. Reports only
 * changed results, since an alias would otherwise react to its own report.
 */
export class AliasChecks {
  readonly #clock: Clock
  readonly #source: AliasSource
  readonly #onRun: RunnerDependencies['onRun']
  readonly #report: (definition: CheckDefinition, result: CheckResult) => void
  readonly #checks = new Map<string, Alias>()
  #subscription: { close(): void } | undefined
  #pendingRound: Timer | undefined
  #sweep: Timer | undefined

  constructor(
    { clock, aliases, onRun }: Pick<RunnerDependencies, 'clock' | 'aliases' | 'onRun'>,
    report: (definition: CheckDefinition, result: CheckResult) => void,
  ) {
    this.#clock = clock
    this.#source = aliases
    this.#onRun = onRun
    this.#report = report
  }

  start(definition: CheckDefinition, target: AliasTarget): void {
    this.#checks.set(definition.id, { definition, target, runs: new RunRecord(), last: undefined })
    this.#subscription ??= this.#source.onChange(() => {
      this.#scheduleRound()
    })
    this.#scheduleRound()
    this.#scheduleSweep()
  }

  redefine(definition: CheckDefinition): void {
    redefine(this.#checks, definition)
  }

  stop(id: string): void {
    if (this.#checks.delete(id) && this.#checks.size === 0) this.close()
  }

  runsOf(id: string): Runs | undefined {
    return this.#checks.get(id)?.runs
  }

  rerun(): void {
    if (this.#checks.size > 0) this.#scheduleRound()
  }

  close(): void {
    this.#checks.clear()
    this.#subscription?.close()
    this.#pendingRound?.cancel()
    this.#sweep?.cancel()
    this.#subscription = this.#pendingRound = this.#sweep = undefined
  }

  #scheduleRound(): void {
    this.#pendingRound ??= this.#clock.after(0, () => {
      this.#pendingRound = undefined
      this.#evaluate()
    })
  }

  #scheduleSweep(): void {
    this.#sweep ??= this.#clock.after(sweepIntervalMs, () => {
      this.#sweep = undefined
      this.#evaluate()
      if (this.#checks.size > 0) this.#scheduleSweep()
    })
  }

  #evaluate(): void {
    for (const [id, check] of [...this.#checks]) {
      // An earlier report in this round may have stopped the check.
      if (this.#checks.get(id) !== check) continue
      const state = this.#source.statusOf(check.target, id)
      if (state === 'unknown') continue
      const result = aliasResult(id, check.target, state, check.definition.outputMaxSize)
      check.runs.add(this.#clock.monotonic(), result.status)
      this.#onRun?.(id)
      if (check.last?.status === result.status && check.last.output === result.output) continue
      check.last = result
      this.#report(check.definition, result)
    }
  }
}

/** Returns the worst status among the target's checks. */
function aliasResult(
  id: string,
  target: AliasTarget,
  found: Exclude<AliasState, 'unknown'>,
  outputMaxSize: number,
): CheckResult {
  if (found === 'absent') {
    const { service, node } = target
    if (service === '') return critical(`Node ${node} could not be found`)
    return critical(`Service ${service} could not be found on ${node === '' ? 'this node' : `node ${node}`}`)
  }
  if ('error' in found) return critical(found.error)
  // Exclude the alias itself, or it would keep its own status forever.
  const others = found.filter(check => check.id !== id)
  if (others.length === 0) return { status: 'passing', output: 'No checks found.' }
  const worst = others.find(check => check.status === 'critical') ?? others.find(check => check.status === 'warning')
  if (worst === undefined) return { status: 'passing', output: 'All checks passing.' }
  // Limit the output, since circular aliases would quote each other endlessly.
  return {
    status: worst.status,
    output: firstBytes(`Aliased check "${worst.name}" failing: ${worst.output}`, outputMaxSize),
  }
}
