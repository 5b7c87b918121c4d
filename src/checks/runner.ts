import { checkKinds, startsProgram, type KindName } from './schema/index.js'
import type { CheckStatus } from '../model/catalog/health.js'
import { noRuns, type Runs } from '../model/run-record.js'
import { firstBytes } from '../lib/http/first-bytes.js'
import { sameData } from '../lib/data/plain-data.js'
import { noSecrets, type SecretMask } from '../lib/text/secret-values.js'
import type { CheckDefinition } from './schema/index.js'
import { AliasChecks } from './kinds/alias/runner.js'
import { DescriptorShortage } from './descriptor-shortage.js'
import { maskedOutput } from './masked-output.js'
import { PolledChecks, type StartReason } from './polled-checks.js'
import { Reaper } from './reaper.js'
import { TtlChecks } from './kinds/ttl/runner.js'
import { countsAt } from './thresholds.js'
import type { CheckReports, CheckResult, ResumedState, RunnerDependencies } from './types.js'

/** Creates an agent's check runner. Nothing runs before `start`. */
export const createCheckRunner = (deps: RunnerDependencies): CheckRunner => new Runner(deps)

export type CheckRunner = Pick<Runner, keyof Runner>

/** Runs checks, each on its own timer, with bounded concurrency. */
class Runner {
  readonly #reports: CheckReports
  readonly #secrets: SecretMask
  readonly #definitions = new Map<string, CheckDefinition>()
  readonly #counts = Object.fromEntries(checkKinds.map(({ name }) => [name, 0])) as Record<KindName, number>
  readonly #polled: PolledChecks
  readonly #ttl: TtlChecks
  readonly #alias: AliasChecks
  readonly #reaper: Reaper
  readonly #shortage: DescriptorShortage
  #closed = false

  constructor(deps: RunnerDependencies) {
    const report = (definition: CheckDefinition, result: CheckResult): void => {
      this.#report(definition, result)
    }
    this.#reports = deps.reports
    this.#secrets = deps.secrets ?? noSecrets
    this.#shortage = new DescriptorShortage(deps)
    const mayHaveLostTarget = (checkId: string): boolean => {
      const definition = this.#definitions.get(checkId)
      if (definition === undefined || deps.isLeaving?.(checkId) !== true) return false
      return startsProgram(definition.kind.type) || definition.followsService === true
    }
    const ignoresFailure = (checkId: string): boolean =>
      mayHaveLostTarget(checkId) || this.#shortage.shouldIgnore(checkId)
    this.#polled = new PolledChecks({ ...deps, ignoresFailure }, report, deps.runCheck)
    const reportTtl = (definition: CheckDefinition, result: CheckResult): void => {
      deps.onRun?.(definition.id)
      report(definition, result)
    }
    this.#ttl = new TtlChecks(deps.clock, reportTtl, ignoresFailure)
    this.#alias = new AliasChecks(deps, report)
    this.#reaper = new Reaper(deps.clock, (serviceId, checkId) => {
      deps.reports.reap(serviceId, checkId)
    })
  }

  /**
   * Starts a check, or replaces the one with the same ID. An equivalent definition is a no-op: timers, thresholds and
   * any run in progress continue. `resume` is the initial state, from disk or from the replaced check. With it, the
   * first run may be delayed by up to 10 s; without it, the check runs almost immediately. A changed check always runs
   * almost immediately. Does nothing after `close`.
   */
  start(definition: CheckDefinition, resume?: ResumedState): void {
    if (this.#closed) return
    if (definition.kind.type === 'container') {
      this.stop(definition.id)
      const output = firstBytes(
        maskedOutput(definition, definition.kind.output, this.#secrets),
        definition.outputMaxSize,
      )
      this.#reports.report(definition.id, definition.kind.status, output)
      return
    }
    const before = this.#definitions.get(definition.id)
    if (before !== undefined && hasSameRunOptions(before, definition)) {
      this.#redefine(definition)
      return
    }
    if (before !== undefined) this.stop(before.id)
    this.#definitions.set(definition.id, definition)
    this.#counts[definition.kind.type]++
    this.#reaper.watch(definition)
    const reason = startReason(before !== undefined, resume)
    switch (definition.kind.type) {
      case 'ttl':
        this.#ttl.start(definition, definition.kind.ttl, resume)
        break
      case 'alias':
        this.#alias.start(definition, definition.kind)
        break
      default:
        this.#polled.start(
          definition,
          definition.kind,
          reason,
          resume?.isConfirmed === true ? countsAt(resume.status) : undefined,
        )
    }
  }

  stop(checkId: string): void {
    const definition = this.#definitions.get(checkId)
    if (definition === undefined) return
    this.#definitions.delete(checkId)
    if (definition.kind.type !== 'container') this.#counts[definition.kind.type]--
    this.#reaper.forget(checkId)
    this.#shortage.forget(checkId)
    this.#runnerFor(definition).stop(checkId)
  }

  /**
   * Records a TTL update from the application.
   * @throws MusterError CHECK_NOT_TTL if no TTL check has this ID
   */
  heartbeat(checkId: string, status: CheckStatus, output: string): void {
    this.#ttl.heartbeat(checkId, status, this.#secrets.mask(output))
  }

  /** Returns when a running TTL check expires, in wall-clock milliseconds, so that it can be persisted. */
  ttlDeadline(checkId: string): number | undefined {
    return this.#ttl.deadline(checkId)
  }

  counts(): Readonly<Record<KindName, number>> {
    return { ...this.#counts }
  }

  /** Returns how many milliseconds each late check has waited for its next run, or had to wait for its last run. */
  delays(): readonly number[] {
    return this.#polled.delays()
  }

  /** Returns the runs with the current definition, whatever the thresholds made of them. A TTL update is a run. */
  runsOf(checkId: string): Runs {
    const definition = this.#definitions.get(checkId)
    return (definition && this.#runnerFor(definition).runsOf(checkId)) ?? noRuns
  }

  /**
   * Makes the selected polled checks, and all alias checks, start another run.
   * @param minSpreadMs the runs are spread over at least this time, and over more if there are many
   */
  rerun(isSelected: (checkId: string) => boolean, minSpreadMs?: number): void {
    this.#polled.rerun(isSelected, minSpreadMs)
    this.#alias.rerun()
  }

  /** Stops all checks, kills runs in progress and waits for them to exit. */
  async close(): Promise<void> {
    this.#closed = true
    for (const id of [...this.#definitions.keys()]) this.stop(id)
    this.#ttl.close()
    this.#alias.close()
    this.#reaper.close()
    await this.#polled.close()
  }

  #redefine(definition: CheckDefinition): void {
    this.#definitions.set(definition.id, definition)
    this.#runnerFor(definition).redefine(definition)
  }

  #runnerFor(definition: CheckDefinition): PolledChecks | TtlChecks | AliasChecks {
    switch (definition.kind.type) {
      case 'ttl':
        return this.#ttl
      case 'alias':
        return this.#alias
      default:
        return this.#polled
    }
  }

  #report(definition: CheckDefinition, { status, output }: CheckResult): void {
    if (status === 'passing') this.#shortage.forget(definition.id)
    this.#reaper.observe(definition.id, status)
    this.#reports.report(definition.id, status, maskedOutput(definition, output, this.#secrets))
  }
}

/** An edited check is urgent, because its status is the result of the previous definition. */
function startReason(isEdited: boolean, resume: ResumedState | undefined): StartReason {
  if (isEdited || resume?.isUrgent === true) return 'urgent'
  return resume === undefined ? 'new' : 'restored'
}

/** Whether two definitions run the same way. Name, notes, token, output size and similar fields may differ. */
function hasSameRunOptions(a: CheckDefinition, b: CheckDefinition): boolean {
  return (
    a === b
    || (a.serviceId === b.serviceId
      && a.successBeforePassing === b.successBeforePassing
      && a.failuresBeforeWarning === b.failuresBeforeWarning
      && a.failuresBeforeCritical === b.failuresBeforeCritical
      && a.deregisterCriticalServiceAfter === b.deregisterCriticalServiceAfter
      && sameData(a.kind, b.kind))
  )
}
