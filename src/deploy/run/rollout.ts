// Plans a deployment from a survey, and takes it through its stages.
import { sameData } from '../../lib/data/plain-data.js'
import { listAtMost } from '../../lib/text/list-at-most.js'
import type { Checkout } from '../checkout/checkout.js'
import { Machines, type Access } from '../copy/index.js'
import type { OpenCommit } from '../git/commit.js'
import { checkStage } from '../plan/losses.js'
import { servicesAtRisk } from '../plan/lost-names.js'
import type { Objection } from '../plan/objections.js'
import { planDeployment, planRepair, remainingStages, type Plan, type PlanFacts } from '../plan/plan-deployment.js'
import { assertSshNames } from '../plan/selection.js'
import type { LiveServices, Passed } from '../plan/types.js'
import type { Stages } from '../stages/batches.js'
import { compareHosts, type ComparedHost } from './compare-hosts.js'
import { toMisspelledHosts } from './misspelled-hosts.js'
import type { Cluster, DeployDeps, Lock } from './ports.js'
import { isTouched, type DeploymentRecord, type Outcome } from './record.js'
import { copyStage, startAbsent, verifyStage, type StageDeps } from './stage.js'
import { surveyFleet, type Survey } from './survey.js'

/** A copy may take this long, or as long as `-wait` if that is longer. */
const maxCopyMs = 600_000
const maxNamed = 10

export interface RolloutDeps extends DeployDeps {
  readonly commit: OpenCommit
  readonly access: Access
  readonly checkout: Checkout
  readonly record: DeploymentRecord
  /** Is called with the hosts, before they are compared. It throws if their files are invalid. */
  readonly validate: (survey: Survey) => Promise<void>
}

const noServices: LiveServices = { instances: [], onlyPassing: false, servesCritical: () => false }

export class Rollout {
  readonly #deps: RolloutDeps
  readonly #facts: PlanFacts
  readonly #misspelled: readonly Objection[]
  readonly #hosts: ReadonlyMap<string, ComparedHost>

  /** @param cluster undefined if it cannot be read */
  static async prepare(cluster: Cluster | undefined, deps: RolloutDeps): Promise<Rollout> {
    const { commit, access, request, reporter, record } = deps
    const report = (line: string): void => {
      reporter.note(line)
    }
    const survey = await surveyFleet(cluster, { commit, access, patterns: request, report })
    const { hosts, skipped, leftAlone } = survey.selection
    // A repair may have copied to some hosts already.
    for (const host of hosts.filter(one => !isTouched(record.states.get(one))))
      record.states.set(host, skipped.includes(host) ? 'skipped' : 'pending')
    for (const { name } of leftAlone) record.states.set(name, 'no-directory')
    record.absent = leftAlone.filter(({ isAlive }) => !isAlive).map(({ name }) => name)
    if (access.copy === undefined) assertSshNames(record.hostsIn('pending'))
    await deps.validate(survey)
    for (const warning of commit.layout.warnings(survey.known)) reporter.object(warning)
    for (const line of leftAloneLines(survey, deps)) reporter.note(line)
    const compared = await compareHosts(commit, survey, deps.checkout)
    const misspelled = await toMisspelledHosts(
      commit,
      compared.map(({ host }) => host),
      survey.known,
    )
    return new Rollout(compared, survey, misspelled, deps)
  }

  private constructor(
    compared: readonly ComparedHost[],
    { selection }: Survey,
    misspelled: readonly Objection[],
    deps: RolloutDeps,
  ) {
    const { commit, request, record } = deps
    this.#misspelled = misspelled
    this.#deps = deps
    this.#hosts = new Map(compared.map(one => [one.host.name, one]))
    record.hosts = compared.map(({ host }) => host)
    this.#facts = {
      ...selection,
      hosts: record.hosts,
      commit: { name: request.commit ?? 'HEAD', id: commit.id, isFixed: commit.isFixed },
      allowedRemovals: request.allowedRemovals,
    }
  }

  /** Prints all that a deployment would do, also if something would stop it. */
  async preview(cluster: Cluster): Promise<Outcome> {
    const { record, reporter } = this.#deps
    const plan = planDeployment(this.#facts)
    const stop = this.#stopFor(plan)
    if (stop === 'rejected') return stop
    const loss = this.#lossIn(await this.#liveServices(cluster), [], plan.stages)
    this.#announce(0, plan.stages)
    const stages = plan.stages.map(stage => this.#named(stage))
    record.comparisons = stages.flat().map(({ comparison }) => comparison)
    reporter.changes(stages.map(stage => stage.map(({ comparison }) => comparison)))
    for (const { host, comparison } of stages.flat())
      if (host.needsRestart || comparison.settings.some(({ needsRestart }) => needsRestart))
        record.restarts.add(host.name)
    if (record.restarts.size > 0) reporter.restarts([...record.restarts])
    return stop ?? loss ?? 'planned'
  }

  async run(cluster: Cluster, lock: Lock): Promise<Outcome> {
    const { record, reporter } = this.#deps
    const deps = { ...this.#stageDeps(cluster), cluster, lock }
    const plan = planDeployment(this.#facts)
    const stop = this.#stopFor(plan)
    if (stop !== undefined) return stop
    const done: Passed[] = []
    for (let started = 0, stages = plan.stages; stages.length > 0; started++) {
      const loss = this.#lossIn(await this.#liveServices(cluster), done, stages)
      if (loss !== undefined) return loss
      this.#announce(started, stages)
      const stage = this.#named(stages[0] ?? [])
      reporter.step(`Stage ${started + 1} of ${record.stages.length}`)
      const passed =
        (await lock.whileConfirmed(() => copyStage(stage, deps)))
        ?? (await startAbsent(stage, deps))
        ?? (await verifyStage(stage, deps))
      if (typeof passed === 'string') return passed
      done.push(...passed)
      const isProven = passed.every(({ unverified }) => unverified.length === 0)
      stages = isProven ? stages.slice(1) : remainingStages(this.#facts, done)
    }
    if (record.stages.length === 1) return 'passed'
    // A key that a later stage has changed can break a template on an earlier host.
    reporter.step('Checking all hosts')
    const verdict = await verifyStage(this.#named(record.stages.flat().sort()), deps)
    return typeof verdict === 'string' ? verdict : 'passed'
  }

  /** Copies to the hosts of `-first` with whatever the cluster can still report. Resolves with undefined on success. */
  async repair(cluster: Cluster): Promise<Outcome | undefined> {
    const { reporter } = this.#deps
    const live = await cluster.ifReadable(this.#liveServices(cluster))
    if (live === undefined)
      reporter.object({ severity: 'warning', message: 'the catalog cannot be read, so removed names go unseen' })
    const plan = planRepair(this.#facts)
    const stop = this.#stopFor(plan) ?? this.#lossIn(live ?? noServices, [], plan.stages)
    if (stop !== undefined) return stop
    reporter.step('Copying without the lock')
    return copyStage(this.#named(this.#facts.first), this.#stageDeps(undefined))
  }

  #stopFor({ objections: planned, drifted }: Plan): 'rejected' | 'drift' | undefined {
    const { record, reporter } = this.#deps
    const objections = [...this.#misspelled, ...planned]
    for (const objection of objections) reporter.object(objection)
    if (objections.some(({ severity }) => severity === 'error')) return 'rejected'
    const consented = record.hosts.filter(
      ({ name, drift }) => drift.length > 0 && this.#facts.overwritten.includes(name),
    )
    for (const { name, drift } of [...drifted, ...consented]) record.drift.set(name, drift)
    if (consented.length > 0) reporter.drift(consented, true)
    if (drifted.length === 0) return undefined
    reporter.drift(drifted, false)
    return 'drift'
  }

  #lossIn(live: LiveServices, done: readonly Passed[], stages: Stages): 'would-lose-names' | undefined {
    const { record, reporter } = this.#deps
    record.losses = checkStage({ ...this.#facts, live }, { done: done.map(({ host }) => host.name), stages })
    if (record.losses.length === 0) return undefined
    reporter.losses(record.losses)
    return 'would-lose-names'
  }

  #liveServices(cluster: Cluster): Promise<LiveServices> {
    return cluster.liveServices(servicesAtRisk(this.#facts.hosts))
  }

  /** Reports the stages from number `started` on, unless they are already known. */
  #announce(started: number, remaining: Stages): void {
    const { record, reporter } = this.#deps
    const stages = [...record.stages.slice(0, started), ...remaining]
    if (sameData(stages, record.stages)) return
    record.stages = stages
    reporter.stages(started, remaining)
  }

  #named(hosts: readonly string[]): readonly ComparedHost[] {
    return hosts.flatMap(name => this.#hosts.get(name) ?? [])
  }

  #stageDeps(cluster: Cluster | undefined): StageDeps {
    const { commit, access, request, reporter, record, directory, signal } = this.#deps
    const { env, cwd, waitMs } = request
    const machines = new Machines(access, { env, cwd, timeoutMs: Math.max(maxCopyMs, waitMs) })
    return { commit: commit.id, access, machines, cluster, request, reporter, record, directory, signal }
  }
}

function leftAloneLines({ selection: { leftAlone } }: Survey, { commit, access }: RolloutDeps): readonly string[] {
  const reasonForAlive =
    commit.layout.file === undefined
      ? 'the commit has no file in hosts/NAME for them'
      : `their agents do not load ${access.target} (see -deploy-dir), or are too old to report it and need a directory in hosts`
  const groups = [
    [reasonForAlive, leftAlone.filter(({ isAlive }) => isAlive)],
    ['their agents are not running', leftAlone.filter(({ isAlive }) => !isAlive)],
  ] as const
  return groups
    .filter(([, agents]) => agents.length > 0)
    .map(
      ([reason, agents]) =>
        `Left alone, because ${reason}: ${listAtMost(
          agents.map(({ name }) => name),
          maxNamed,
        )}`,
    )
}
