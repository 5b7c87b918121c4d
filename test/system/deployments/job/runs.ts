/** Runs `muster deploy` as a step says, and tracks what the hosts have received. */
import { until } from '../../../support/until.js'
import { managementToken, type Fleet } from './fleet.js'
import { everywhere, harmsOf, type Conditions, type Deployed } from './health.js'
import type { Commit, Job, JobResult } from './job.js'
import { jobViolations } from './oracle.js'
import { deployedBy, isSameRepository, namesAtRisk, type Deployment, type Received } from './removals.js'
import { hosts, server, type Host, type Repository } from './repository.js'
import type { JobStep, Mishap, Outcome } from './steps.js'

/** Only a hang reaches this. */
const longWait = process.env.DEPLOY_WAIT ?? '90s'
/** A job that must fail costs this. If a harmless stage needs longer, the test misses an error, but reports none. */
const shortWait = '8s'

const deploy = 'muster deploy'
const rewritingCopy =
  '-copy=cd "$MUSTER_SOURCE" && rsync -rpR --ignore-times --delay-updates --delete-delay common "hosts/$MUSTER_HOST" "root@$MUSTER_HOST:$MUSTER_TARGET/"'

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
  readonly report: (summary: string, output: string, violations: readonly string[]) => Promise<void>
}

const declaredData = (repository: Repository): Repository =>
  repository.filter(one => one.type === 'key' || (one.type === 'service' && one.isExternal === true))

export class Runs {
  readonly #deps: RunsDeps
  #received: Received = { client1: [], client2: [], server1: [] }
  #lastRollback = ''

  constructor(deps: RunsDeps) {
    this.#deps = deps
  }

  get deployed(): Deployed {
    return deployedBy(this.#received)
  }

  /**
   * The harmful states whose results may still be in effect. An agent runs a daily check again only when it gets a
   * revision, and an incomplete copy of the fix has none.
   */
  lingering(conditions: Conditions): readonly Deployed[] {
    return hosts
      .filter(host => this.#deps.fleet.revisionOn(host) === '')
      .flatMap(host =>
        this.#received[host]
          .map(({ repository }) => ({ ...this.deployed, [host]: repository }))
          .filter(state => harmsOf(state, conditions).some(harm => harm.host === host)),
      )
  }

  /** The names whose removal a new commit has to allow. */
  namesAtRisk(repository: Repository, conditions: Conditions): readonly string[] {
    const history = this.#deps.job.commits
    return namesAtRisk({ received: this.#received, target: everywhere(repository), history, conditions })
  }

  async execute(step: JobStep, conditions: Conditions): Promise<void> {
    const { job } = this.#deps
    const { expected, mishap } = step
    if (mishap?.kind === 'stale' || mishap?.kind === 'diverged') return this.#deployOutdated(mishap.kind)
    if (mishap?.kind === 'rollback') return this.#rollBack(expected, conditions)
    const allowed = mishap?.kind === 'no flags' ? [] : this.namesAtRisk(job.head.repository, conditions)
    const plan = {
      script: `${step.clone === undefined ? '' : await job.clone(step.clone)} ${deploy}`,
      flags: [
        ...allowed.map(name => `-allow-removal=${name}`),
        ...(step.rewritesFiles ? [rewritingCopy] : []),
        ...(mishap?.kind === 'skip' ? [`-skip=${mishap.host}`] : []),
      ],
      commit: job.head,
      expected,
      mishap,
    }
    const result = await this.#run(plan, conditions)
    if (expected !== 'pass' || mishap !== undefined || result.code === 0) return
    const advice = /Pass (-first=\w+) to start there/.exec(result.output)?.[1]
    if (advice === undefined || (await this.#run({ ...plan, flags: [...plan.flags, advice] }, conditions)).code !== 0)
      throw new Error('a host lacks the commit')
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

  /** Deploys from a clone that lacks the latest commit which a host runs. */
  async #deployOutdated(kind: 'stale' | 'diverged'): Promise<void> {
    const { fleet, job, report } = this.#deps
    const { Revisions } = await fleet
      .agent(server)
      .get<{ Revisions: { Revision: string }[] }>(`/v1/status/fleet?token=${managementToken}`)
    const latest = job.commits.findLastIndex(({ id }) => Revisions.some(({ Revision }) => Revision === id))
    const earlier = job.commits[latest - 1]
    if (earlier === undefined) return
    job.ssh.reset()
    const { code, Outcome, output } = await job.deploy(`${await job.clone(kind, earlier.id)} ${deploy}`, [])
    const isRejected = code === 1 && /does not contain the running|is invalid/.test(output)
    const hasCopied = job.ssh.connections().length > 0
    await report(Outcome, output, isRejected && !hasCopied ? [] : [`a ${kind} clone was not rejected`])
  }

  async #run(plan: Plan, conditions: Conditions): Promise<JobResult> {
    const { fleet, job, prepare, report } = this.#deps
    const { commit, mishap } = plan
    const before = this.deployed
    const skipped = mishap?.kind === 'skip' ? mishap.host : undefined
    const deployment: Deployment = {
      received: this.#received,
      target: { ...everywhere(commit.repository), ...(skipped && { [skipped]: before[skipped] }) },
      history: job.commits.slice(0, commit.index + 1),
      conditions,
    }
    const harmed = harmsOf(before, conditions).map(({ host }) => host)
    const troubled = hosts.filter(host => harmed.includes(host) || fleet.revisionOn(host) === '')
    const skipsData =
      skipped === server && !isSameRepository(declaredData(before[server]), declaredData(commit.repository))
    await prepare(everywhere(commit.repository), deployment.target)
    const { result, violations } = await this.#deploy(plan)
    const connections = job.ssh.connections()
    for (const { host } of connections.filter(({ hasSucceeded }) => hasSucceeded)) this.#receive(host, commit, result)
    this.#lastRollback = result.Rollback
    const contacted = [...new Set(connections.map(({ host }) => host))]
    const reached = hosts.filter(host => fleet.revisionOn(host) === commit.id)
    const observation = { ...plan, result, deployment, connections, reached, troubled, skipsData, after: this.deployed }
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
      ...(mishap?.kind === 'interrupt' && { heldAfter: mishap.connection }),
      ...(mishap?.kind === 'second run' && { heldAfter: 0 }),
    })
    let hasEnded = false
    const running = job.deploy(script, [...flags, `-wait=${expected === 'pass' ? longWait : shortWait}`])
    void running.catch(() => undefined).finally(() => (hasEnded = true))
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
    return { result: await running, violations }
  }
}
