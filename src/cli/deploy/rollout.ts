// Performs the stages of a deployment, as `decideDeployment` orders them.
import {
  decideDeployment,
  isAlive,
  servicesAtRisk,
  type DeploymentFacts,
  type HostSelection,
} from '../../deploy/index.js'
import { mapConcurrently } from '../../lib/async/map-concurrently.js'
import { errorCode } from '../../lib/errors.js'
import { listAtMost } from '../../lib/text/list-at-most.js'
import { commandClock } from '../../lib/async/clock.js'
import { isTransient } from '../api/is-transient.js'
import { Cluster } from './cluster.js'
import { compareHosts, type OpenCommit } from './comparison.js'
import type { Context } from './context.js'
import { copyTo } from './copy.js'
import type { DeployLock } from './lock.js'
import type { Progress } from './progress.js'

const parallelCopies = 16
/** How long a deployment waits for the cluster before a copy, in ms, unless `-wait` is shorter. */
export const maxPatienceMs = 30_000
const copyReminderMs = 10_000

/** `rejected` and `would-lose-names` have stopped before a stage, and `failed` during one. */
export type Outcome = 'passed' | 'planned' | 'rejected' | 'would-lose-names' | 'failed'

export interface RolloutDeps extends Context {
  readonly commit: OpenCommit
  readonly selection: HostSelection
  readonly progress: Progress
  readonly signal: AbortSignal
}

const noServices: DeploymentFacts['live'] = { instances: [], onlyPassing: false, servesCritical: () => false }

export class Rollout {
  readonly #deps: RolloutDeps

  constructor(deps: RolloutDeps) {
    this.#deps = deps
  }

  /** @param lock undefined for a dry run */
  async run(lock: DeployLock | undefined): Promise<Outcome> {
    const { progress, options, client, io, signal, commit, selection } = this.#deps
    const cluster = new Cluster({ client, io, signal, patienceMs: Math.min(options.waitMs, maxPatienceMs) })
    const deployed = commit.checkout.hosts.filter(name => !selection.skipped.includes(name))
    await this.#compare(await cluster.survey(commit.checkout.hosts, deployed))
    const services = servicesAtRisk(progress.hosts)
    const done: string[] = []
    let remaining: DeploymentFacts['stages']
    for (let started = 0; done.length < deployed.length; started++) {
      const stages = this.#decide({ live: await cluster.liveServices(services), done, stages: remaining })
      if (typeof stages === 'string') return stages
      progress.plan(started, stages)
      if (lock === undefined) return 'planned'
      const [stage = [], ...later] = stages
      progress.print(`Stage ${started + 1} of ${progress.stages.length}\n`)
      if (!(await lock.whileConfirmed(() => this.#copy(stage, cluster)))) return 'failed'
      const verdict = await this.#verify(cluster, stage)
      if (verdict === 'failed') return verdict
      done.push(...stage)
      remaining = verdict === 'verified' ? later : undefined
    }
    if (progress.stages.length === 1) return 'passed'
    // A key that a later stage has changed can break a template on an earlier host.
    progress.print('Checking all hosts\n')
    return (await this.#verify(cluster, deployed)) === 'failed' ? 'failed' : 'passed'
  }

  /** Copies to the hosts of `-first` with whatever the cluster can still report. Resolves with undefined on success. */
  async repair(): Promise<Outcome | undefined> {
    const { progress, client, io, signal, commit, selection } = this.#deps
    const cluster = new Cluster({ client, io, signal, patienceMs: 0, allowsStale: true })
    const unlessUnreadable = (error: unknown): undefined => {
      signal.throwIfAborted()
      if (!isTransient(error) && !['CLI_ANSWER', 'DEPLOY_TOKEN'].includes(errorCode(error) ?? '')) throw error
    }
    await this.#compare(await cluster.survey(commit.checkout.hosts, []).catch(unlessUnreadable))
    const live = await cluster.liveServices(servicesAtRisk(progress.hosts)).catch(unlessUnreadable)
    if (live === undefined)
      progress.object({ severity: 'warning', message: 'the catalog cannot be read, so removed names go unseen' })
    const stages = this.#decide({ live: live ?? noServices, done: [], isRepair: true })
    if (typeof stages === 'string') return stages
    progress.print('Copying without the lock\n')
    return (await this.#copy(selection.first)) ? undefined : 'failed'
  }

  async #compare(survey: Awaited<ReturnType<Cluster['survey']>> | undefined): Promise<void> {
    const { progress, commit, selection } = this.#deps
    progress.hosts = await compareHosts(commit, survey?.hosts ?? new Map(), selection.skipped, progress.note)
    const names = new Set(commit.checkout.hosts.map(name => name.toLowerCase()))
    const others = (survey?.members ?? [])
      .filter(one => isAlive(one) && !names.has(one.Name.toLowerCase()))
      .map(({ Name }) => Name)
    for (const name of others) progress.states.set(name, 'no-directory')
    if (others.length > 0)
      progress.note(`Left alone, because the commit has no file in hosts/NAME for them: ${listAtMost(others, 10)}`)
  }

  /** Returns the remaining stages, or why the deployment stops. */
  #decide(facts: Pick<DeploymentFacts, 'live' | 'done' | 'stages' | 'isRepair'>) {
    const { progress, options, selection } = this.#deps
    const { objections, stages, losses } = decideDeployment({
      ...facts,
      ...selection,
      hosts: progress.hosts,
      isCommitGiven: options.commit !== undefined,
      allowedRemovals: options.allowedRemovals,
    })
    for (const objection of objections) progress.object(objection)
    if (objections.some(({ severity }) => severity === 'error')) return 'rejected'
    if (losses.length === 0) return stages
    progress.lose(losses)
    return 'would-lose-names'
  }

  /**
   * After a failure, the running copies end, and no other starts. Resolves with whether all have succeeded.
   * @param cluster undefined if the agents cannot report
   */
  async #copy(hosts: readonly string[], cluster?: Cluster): Promise<boolean> {
    const { progress, commit, directory, options, io, signal } = this.#deps
    const beforeRevision = async (host: string): Promise<void> => cluster?.untilCopyIsReported(host)
    const deps = { checkout: commit.checkout, trees: commit.trees, directory, options, io, beforeRevision }
    const errors: unknown[] = []
    let hasFailed = false
    const remind = (): void => {
      const copying = hosts.filter(host => progress.states.get(host) === 'copying')
      progress.note(`Waiting: the copy to ${listAtMost(copying, 3)} has not ended`)
      reminder = commandClock.after(3 * copyReminderMs, remind)
    }
    let reminder = commandClock.after(copyReminderMs, remind)
    await mapConcurrently(hosts, parallelCopies, async host => {
      if (hasFailed || errors.length > 0 || signal.aborted) return
      progress.states.set(host, 'copying')
      try {
        const failure = await copyTo(host, deps, signal)
        hasFailed ||= failure !== undefined
        progress.copied(host, failure)
      } catch (error) {
        errors.push(error)
      }
    })
    reminder.cancel()
    signal.throwIfAborted()
    if (errors.length > 0) throw errors[0]
    return !hasFailed
  }

  async #verify(cluster: Cluster, hosts: readonly string[]): Promise<'verified' | 'unverified' | 'failed'> {
    const { progress, commit, options } = this.#deps
    let verdict: 'verified' | 'unverified' = 'verified'
    for await (const { hosts: portion, status } of cluster.gate(hosts, commit.checkout.commit, options.waitMs)) {
      if (status.State !== 'ok') {
        progress.failed(portion, status)
        return 'failed'
      }
      progress.verified(portion, status)
      if (status.Unverified.length > 0) verdict = 'unverified'
    }
    return verdict
  }
}
