/** Runs `muster deploy` as a step says, and tracks what the hosts have received. */
import { until } from '../../../support/until.js'
import { differingPaths } from './disks.js'
import { driftOf, type HostFiles } from './drift.js'
import { filesOn } from './files.js'
import { managementToken, type Fleet } from './fleet.js'
import { everywhere, harmsOf, presentHosts, type Conditions, type Deployed } from './health.js'
import type { Commit, Job, JobResult } from './job.js'
import { jobViolations } from './oracle.js'
import { deployedBy, namesAtRisk, type Deployment, type Received } from './removals.js'
import {
  byHost,
  declaredData,
  hosts,
  isInvalid,
  isSameRepository,
  server,
  type Host,
  type Repository,
} from './repository.js'
import type { JobStep, Mishap, Outcome } from './steps.js'

/** Only a hang reaches this. */
const longWait = process.env.DEPLOY_WAIT ?? '90s'
/** A job that must fail costs this. If a harmless stage needs longer, the test misses an error, but reports none. */
const shortWait = '8s'

const deploy = 'muster deploy'
const rewritingCopy =
  '-copy=cd "$MUSTER_SOURCE" && rsync -rpR --ignore-times --delay-updates --delete-delay common "hosts/$MUSTER_HOST" "root@$MUSTER_HOST:$MUSTER_TARGET/"'
const restartCommand = '-restart-command=ssh "$MUSTER_HOST" systemctl restart muster'

/** One run of the command. */
interface Plan {
  readonly script: string
  readonly flags: readonly string[]
  readonly commit: Commit
  readonly expected: Outcome
  readonly mishap: Mishap | undefined
}

export interface RunsDeps {
  readonly fleet: Fleet
  readonly job: Job
  /** Is awaited before a run with the files that the hosts are to get. */
  readonly prepare: (...targets: readonly Deployed[]) => Promise<void>
  /** Restarts an agent. `onStarted` is called when `systemctl` would return, before the agent is ready. */
  readonly restart: (host: Host, onStarted: () => void) => Promise<void>
  readonly report: (summary: string, output: string, violations: readonly string[]) => Promise<void>
}

export class Runs {
  readonly #deps: RunsDeps
  #received: Received = byHost(() => [])
  #lastRollback = ''

  constructor(deps: RunsDeps) {
    this.#deps = deps
  }

  get deployed(): Deployed {
    return deployedBy(this.#received)
  }

  /**
   * The harmful states whose results may still be in effect. An agent runs a daily check again only when it gets a
   * revision, and an incomplete copy of the fix has none. Nor does a revision apply before a pending restart.
   */
  lingering(conditions: Conditions): readonly Deployed[] {
    return hosts
      .filter(host => this.#isUnfinished(host))
      .flatMap(host =>
        this.#received[host]
          .map(({ repository }) => ({ ...this.deployed, [host]: repository }))
          .filter(state => harmsOf(state, conditions).some(harm => harm.host === host)),
      )
  }

  /** The names whose removal a new commit has to allow. */
  namesAtRisk(repository: Repository, conditions: Conditions): readonly string[] {
    const history = this.#deps.job.commits
    return namesAtRisk({ received: this.#received, target: everywhere(repository, conditions), history, conditions })
  }

  /** Records that a host's files were edited to those of a repository. */
  editedByHand(host: Host, repository: Repository): void {
    const base = this.#received[host].at(-1) ?? { id: '', index: -1, allowed: [] }
    this.#received = { ...this.#received, [host]: [...this.#received[host], { ...base, repository }] }
  }

  /** Records that a machine is gone, with its files. */
  forget(host: Host): void {
    this.#received = { ...this.#received, [host]: [] }
  }

  async execute(step: JobStep, conditions: Conditions): Promise<void> {
    const { job } = this.#deps
    const { expected, mishap } = step
    if (mishap?.kind === 'stale' || mishap?.kind === 'diverged') return this.#deployOutdated(mishap.kind, conditions)
    if (mishap?.kind === 'rollback') return this.#rollBack(expected, conditions)
    const plan = {
      script: `${step.clone === undefined ? '' : await job.clone(step.clone)} ${deploy}`,
      flags: [
        ...(mishap?.kind === 'no flags' ? [] : this.#consentingFlags(step, conditions)),
        ...(mishap?.kind === 'dry run' ? ['-dry-run'] : []),
        ...(step.rewritesFiles ? [rewritingCopy] : []),
        ...(mishap?.kind === 'skip' ? [`-skip=${mishap.host}`] : []),
      ],
      commit: job.head,
      expected,
      mishap,
    }
    const result = await this.#run(plan, conditions)
    if (expected !== 'pass' || (mishap !== undefined && mishap.kind !== 'slow copy') || result.code === 0) return
    const advice = /Pass (-first=\w+) to start there/.exec(result.output)?.[1]
    if (advice === undefined || (await this.#run({ ...plan, flags: [...plan.flags, advice] }, conditions)).code !== 0)
      throw new Error('a host lacks the commit')
  }

  /** The flags that allow what the head needs. They always allow restarts, which must not be needless. */
  #consentingFlags({ rewritesFiles }: JobStep, conditions: Conditions): readonly string[] {
    const { repository } = this.#deps.job.head
    const drifted = this.#filesFor(repository, conditions).filter(files => driftOf(files).length > 0)
    return [
      ...this.namesAtRisk(repository, conditions).map(name => `-allow-removal=${name}`),
      ...(drifted.length > 2 ? ['*'] : drifted.map(({ host }) => host)).map(pattern => `-overwrite=${pattern}`),
      rewritesFiles ? restartCommand : '-restart',
    ]
  }

  #isUnfinished(host: Host): boolean {
    const { fleet } = this.#deps
    return (fleet.revisionOn(host) ?? '') === '' || fleet.needsRestart(host)
  }

  #filesFor(repository: Repository, conditions: Conditions): readonly HostFiles[] {
    const { fleet, job } = this.#deps
    return presentHosts(conditions).map(host => {
      const revision = fleet.revisionOn(host)
      const commit = job.commits.find(({ id }) => id === revision)
      const base = commit && filesOn(host, commit.repository, fleet.addresses)
      return { host, onDisk: fleet.filesOn(host), revision, base, target: filesOn(host, repository, fleet.addresses) }
    })
  }

  /** Runs the command that the last run has printed, if any. */
  async #rollBack(expected: Outcome, conditions: Conditions): Promise<void> {
    const { job } = this.#deps
    const script = this.#lastRollback
    const commit = job.commits.find(({ id }) => script.startsWith(`${deploy} ${id}`))
    if (commit === undefined) return
    const isRevert = isSameRepository(commit.repository, job.head.repository)
    const mishap = { kind: 'rollback' } as const
    await this.#run({ script, flags: [], commit, expected: isRevert ? expected : 'pass or fail', mishap }, conditions)
  }

  /** Deploys from a clone that lacks the latest commit which a host runs, and would change that host's files. */
  async #deployOutdated(kind: 'stale' | 'diverged', conditions: Conditions): Promise<void> {
    const { fleet, job, report } = this.#deps
    const { Revisions } = await fleet
      .agent(server)
      .get<{ Revisions: { Revision: string }[] }>(`/v1/status/fleet?token=${managementToken}`)
    const latest = job.commits.findLast(({ id }) => Revisions.some(({ Revision }) => Revision === id))
    const earlier = job.commits.slice(0, latest?.index ?? 0).findLast(({ repository }) => !isInvalid(repository))
    if (earlier === undefined) return
    const files = this.#filesFor(earlier.repository, conditions)
    const undoes = ({ revision, base, target }: HostFiles): boolean =>
      revision === latest?.id && base !== undefined && differingPaths(base, target).length > 0
    if (!files.some(undoes)) return
    job.ssh.reset()
    const name = ['', 'HEAD', 'outdated'][earlier.index % 3] ?? ''
    const flags = ['-overwrite=*', ...(name === '' ? [] : [name])]
    const { code, Outcome, output } = await job.deploy(`${await job.clone(kind, earlier.id)} ${deploy}`, flags)
    const isRejected = code === 1 && Outcome === 'rejected' && job.ssh.connections().length === 0
    await report(Outcome, output, isRejected ? [] : [`a ${kind} clone was not rejected`])
  }

  async #run(plan: Plan, conditions: Conditions): Promise<JobResult> {
    const { fleet, job, prepare, report } = this.#deps
    const { commit, mishap } = plan
    const before = this.deployed
    const files = this.#filesFor(commit.repository, conditions)
    // A rollback leaves out a host with drift that the failed run has not reached.
    const isLeftOut = (one: HostFiles): boolean => plan.script.includes(` -skip=${one.host}`) && driftOf(one).length > 0
    const skipped = mishap?.kind === 'skip' ? [mishap.host] : files.filter(isLeftOut).map(({ host }) => host)
    const deployment: Deployment = {
      received: this.#received,
      target: {
        ...everywhere(commit.repository, conditions),
        ...Object.fromEntries(skipped.map(host => [host, before[host]])),
      },
      history: job.commits.slice(0, commit.index + 1),
      conditions,
    }
    const harmed = harmsOf(before, conditions).map(({ host }) => host)
    const troubled = hosts.filter(host => harmed.includes(host) || this.#isUnfinished(host))
    const needRestart = files.filter(({ host, target }) => fleet.needsRestart(host, target)).map(({ host }) => host)
    const skipsData =
      skipped.includes(server) && !isSameRepository(declaredData(before[server]), declaredData(commit.repository))
    await prepare(everywhere(commit.repository, conditions), deployment.target)
    const { result, violations } = await this.#deploy(plan)
    const connections = job.ssh.connections()
    const reached: Host[] = []
    for (const { host, onDisk, target } of files) {
      const now = fleet.filesOn(host)
      const missing = differingPaths(now, target)
      if (missing.length > 0 && differingPaths(now, onDisk).length > 0)
        violations.push(`${host} has got only a part of the commit, without ${missing.join(', ')}`)
      if (missing.length > 0) continue
      if (connections.some(one => one.host === host && one.hasSucceeded)) this.#receive(host, commit, result)
      if (fleet.revisionOn(host) === commit.id) reached.push(host)
    }
    this.#lastRollback = result.Rollback
    const contacted = [...new Set(connections.map(({ host }) => host))]
    const known = { deployment, files, troubled, needRestart, skipped, skipsData }
    const observation = { ...plan, ...known, result, connections, reached, after: this.deployed }
    await report(`${result.Outcome}, and contacted ${contacted.join(', ') || 'no host'}`, result.output, [
      ...violations,
      ...jobViolations(observation),
    ])
    return result
  }

  #receive(host: Host, commit: Commit, { Hosts }: JobResult): void {
    const isVerified = Hosts.some(({ Name, State }) => Name === host && State === 'verified')
    this.#received = { ...this.#received, [host]: isVerified ? [commit] : [...this.#received[host], commit] }
  }

  /** Runs the command, and causes the mishap while it runs. */
  async #deploy({ script, flags, expected, mishap }: Plan) {
    const { job } = this.#deps
    const { ssh } = job
    const violations: string[] = []
    ssh.reset({
      ...(mishap?.kind === 'failed copy' && { failing: mishap.connection }),
      ...(mishap?.kind === 'slow copy' && { slow: mishap }),
      ...(mishap?.kind === 'interrupt' && { heldAfter: mishap.connection }),
      ...(mishap?.kind === 'second run' && { heldAfter: 0 }),
    })
    let hasEnded = false
    const running = job.deploy(script, [...flags, `-wait=${expected === 'pass' ? longWait : shortWait}`])
    void running.catch(() => undefined).finally(() => (hasEnded = true))
    const restarts = this.#serveRestarts(() => hasEnded)
    const reaches = async (isReached: () => boolean): Promise<boolean> =>
      (await until('the job connects or ends', () => (hasEnded ? 'ended' : isReached()), 600_000)) === true
    const successes = () => ssh.connections().filter(({ hasSucceeded }) => hasSucceeded).length
    if (mishap?.kind === 'interrupt' && (await reaches(() => successes() === mishap.connection)))
      job.interrupt(mishap.signal)
    if (mishap?.kind === 'second run' && (await reaches(() => ssh.connections().length > 0))) {
      const { code, output } = await job.deploy(deploy, ['-first=client1'])
      if (code !== 1 || !output.includes('is held by')) violations.push(`a second run was not rejected: ${output}`)
      ssh.release()
    }
    const [result] = await Promise.all([running, restarts])
    return { result, violations }
  }

  /** Restarts each agent for which the job runs `systemctl`, until the job has ended. */
  async #serveRestarts(hasEnded: () => boolean): Promise<void> {
    const { job, restart } = this.#deps
    const restarts = new Map<number, Promise<void>>()
    const serve = (): boolean => {
      const wasLast = hasEnded()
      for (const [at, { host, isRestart }] of job.ssh.connections().entries()) {
        if (!isRestart || restarts.has(at)) continue
        const done = restart(host, () => {
          job.ssh.endRestart(at + 1)
        })
        restarts.set(at, done)
        // The error is thrown below.
        done.catch(() => undefined)
      }
      return wasLast
    }
    await until('the job ends', serve, 700_000)
    await Promise.all(restarts.values())
  }
}
