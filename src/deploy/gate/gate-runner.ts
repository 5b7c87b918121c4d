import { readRevisionFiles, type LastGoodStore, type RevisionFile } from '../../config/index.js'
import { areTemplatesCurrent, type DeploymentReport } from '../../fleet/index.js'
import type { Timer } from '../../lib/async/clock.js'
import { OverlayMap } from '../../lib/data/overlay-map.js'
import { sameData } from '../../lib/data/plain-data.js'
import type { Observation } from '../../model/observed-check.js'
import { isSuspect } from './blame.js'
import { decodeCheck, encodeCheck } from './check-records.js'
import type { GateDependencies } from './dependencies.js'
import { findingsOf } from './findings.js'
import {
  allSteps,
  initialProgress,
  isDeploying,
  nextProgress,
  type Progress,
  type ProgressEvent,
  type Revisions,
  type Work,
} from './progress.js'
import { nextServed, onlyNode, type Served } from './served.js'
import { noChecks, withChanges, withObservation, withRetest, type TrackedChecks } from './tracked-checks.js'

/** The gate is polled after this share of the time since the last load, within these bounds in ms. */
const poll = { share: 0.1, min: 50, max: 1000 }
/** The next poll waits at least this many times as long as the last one took. */
const restFactor = 20

interface GateState {
  readonly progress: Progress
  readonly checks: TrackedChecks
}

/** Turns what happens on the agent into the events of the two machines, in the order that the README states. */
export class GateRunner {
  readonly #deps: GateDependencies
  #state: GateState
  /** Undefined until the first observation, if an earlier process has left no record of it. */
  #served: Served | undefined
  /** What the servers have received, or are about to, without the ages. */
  #reported: unknown
  /** Monotonic, like the next one. */
  #observedAt: number | undefined
  #loadedAt = 0
  #shortestDelay = poll.min
  #nextPoll: { readonly timer: Timer; readonly at: number } | undefined
  #isOpen = false

  constructor(deps: GateDependencies) {
    const { agent, persistence, clock, metrics } = deps
    this.#deps = deps
    const running = recordsOf(persistence.revisions)
    const records = new Map(persistence.suspects.all().map(({ path, text }) => [path, decodeCheck(text)]))
    // The previous process may have stopped before its suspects had run.
    const isRerunDue = agent.revisionFiles.length > 0 && [...records.values()].some(({ blame }) => isSuspect(blame))
    this.#state = {
      progress: initialProgress(isRerunDue ? 'restarted' : 'waiting', running, clock.monotonic()),
      checks: withChanges(noChecks, records),
    }
    const served = recordsOf(persistence.served)
    const isFirstStart = running.size + records.size === 0
    if (served.size > 0) this.#served = served
    else if (isFirstStart) this.#setServed(onlyNode)
    metrics.gauges('config.revision', '1 for the revision that runs from each config directory', {
      label: 'directory',
      derived: { label: 'revision', of: directory => this.#state.progress.running.get(directory) ?? '' },
      read: () => Object.fromEntries([...this.#state.progress.running.keys()].map(directory => [directory, 1])),
    })
  }

  start(): void {
    const { agent, tokenAudit, clock } = this.#deps
    this.#isOpen = true
    agent.onReload(() => {
      this.#onLoad()
      tokenAudit?.update({ isDeployment: isDeploying(this.#state.progress) })
    })
    agent.onOverride(() => {
      this.#restartPolling({ type: 'overridden', now: clock.monotonic() })
    })
    agent.checkChanges.onChange(() => {
      if (this.#nextPoll === undefined) this.#schedule()
    })
    this.#onLoad()
  }

  /**
   * Records a change of the `REVISION` files, after the results from before that change. Call it before a check records
   * that it has got worse. The blame then depends on the disk, and not on when the agent loads its files.
   */
  readDisk(): void {
    const revisions = byDirectory(readRevisionFiles(this.#deps.agent.configPaths))
    if (sameRevisions(revisions, this.#state.progress.onDisk)) return
    this.#observe(true)
    this.#restartPolling({ type: 'disk-changed', revisions })
  }

  /** Includes the results since the last poll, without recording them. Its `onDisk` is that of {@link readDisk}. */
  report(): DeploymentReport {
    const observation = this.#deps.observer.peek(true)
    return observation === undefined ? this.#reportWithoutChecks() : this.#reportOf(this.#after(observation))
  }

  /** Records the latest results for the next process. Call it before the checks stop. */
  flush(): void {
    this.#observe(true)
  }

  close(): void {
    this.#isOpen = false
    this.#nextPoll?.timer.cancel()
  }

  #onLoad(): void {
    const { agent, clock } = this.#deps
    this.readDisk()
    this.#restartPolling({ type: 'loaded', now: clock.monotonic(), revisions: byDirectory(agent.revisionFiles) })
  }

  #restartPolling(event: ProgressEvent): void {
    this.#dispatch(event)
    this.#loadedAt = this.#deps.clock.monotonic()
    this.#schedule()
  }

  /** Never postpones a poll, so that a stream of reloads cannot prevent it. */
  #schedule(): void {
    const { clock } = this.#deps
    const now = clock.monotonic()
    const delay = Math.min(Math.max(this.#shortestDelay, (now - this.#loadedAt) * poll.share), poll.max)
    if (!this.#isOpen || (this.#nextPoll !== undefined && this.#nextPoll.at <= now + delay)) return
    this.#nextPoll?.timer.cancel()
    const timer = clock.after(delay, () => {
      this.#nextPoll = undefined
      const startedAt = clock.monotonic()
      this.#poll()
      this.#shortestDelay = Math.max(poll.min, (clock.monotonic() - startedAt) * restFactor)
      if (this.#state.progress.stage !== 'settled' || this.#awaitsExternalChecks()) this.#schedule()
    })
    this.#nextPoll = { timer, at: now + delay }
  }

  #poll(): void {
    this.readDisk()
    // Most polls end here, since they only follow the runs of checks.
    if (this.#state.progress.stage === 'settled') this.#observe(this.#awaitsExternalChecks())
    if (this.#state.progress.stage === 'settled') return
    const { running } = this.#state.progress
    const work = this.#work()
    this.#dispatch({ type: 'poll-started', work })
    // No step ends before the checks run, since they could not be retested.
    const areChecksRunning = this.#observe(this.#awaitsExternalChecks())
    if (areChecksRunning)
      this.#dispatch({ type: 'poll-ended', work, isVerified: isVerified(this.#reportOf(this.#state)) })
    this.#announce(areChecksRunning ? this.#reportOf(this.#state) : this.#reportWithoutChecks(), work, running)
  }

  #work(): Work {
    const { agent, role, templates, tokenAudit, problems, clock } = this.#deps
    const busy = {
      sync: !agent.readiness().ready || tokenAudit?.isPending === true,
      removal: agent.lastReload.removalsWait.length > 0,
      declared: role.declarations?.isApplied === false,
      template: templates.isPending,
    }
    return { now: clock.monotonic(), syncLag: agent.syncLagMs, busy, obstacles: problems.ofFiles() }
  }

  /** External checks do not announce their results, so the gate polls them while they matter. */
  #awaitsExternalChecks(): boolean {
    const { progress, checks } = this.#state
    if (progress.stage !== 'waiting' && progress.stage !== 'settled') return true
    return [...checks.flagged.values()].some(({ check, blame }) => isSuspect(blame) && check?.node !== undefined)
  }

  /** Records the latest results. Returns false if the checks do not run. */
  #observe(includesExternal: boolean): boolean {
    const { observer, instances, clock } = this.#deps
    const observation = observer.take(includesExternal)
    if (observation === undefined) return false
    const before = this.#state
    this.#setState(this.#after(observation))
    this.#observedAt = clock.monotonic()
    const { progress, checks } = this.#state
    if (checks !== before.checks || progress.stage !== 'settled')
      this.#setServed(nextServed(this.#served, instances(), checks, isDeploying(progress)))
    return true
  }

  #after(observation: Observation): GateState {
    const { agent, clock } = this.#deps
    const { progress } = this.#state
    const context = { since: this.#observedAt, isDeploying: isDeploying(progress) }
    const { checks, hasCleared } = withObservation(this.#state.checks, observation, context)
    if (!hasCleared) return { progress, checks }
    const { state } = nextProgress(progress, { type: 'cleared', now: clock.monotonic(), syncLag: agent.syncLagMs })
    return { progress: state, checks }
  }

  #dispatch(event: ProgressEvent): void {
    const { observer, clock } = this.#deps
    const { state: progress, actions } = nextProgress(this.#state.progress, event)
    const checks = actions.includes('retest') ? withRetest(this.#state.checks, clock.monotonic()) : this.#state.checks
    this.#setState({ progress, checks })
    if (actions.includes('rerun')) observer.rerun(key => isSuspect(checks.all.get(key)?.blame ?? { kind: 'passing' }))
  }

  #setState(state: GateState): void {
    const { suspects, revisions } = this.#deps.persistence
    persistChanges(suspects, this.#state.checks.all, state.checks.all, encodeCheck)
    persistChanges(revisions, this.#state.progress.running, state.progress.running, String)
    this.#state = state
  }

  #setServed(served: Served): void {
    persistChanges(this.#deps.persistence.served, this.#served ?? new Map<string, string>(), served, String)
    this.#served = served
  }

  /** Tells the servers early if the report has changed. */
  #announce(
    { revisionAge, templateLag, ...report }: DeploymentReport,
    { obstacles }: Work,
    ranBefore: Revisions,
  ): void {
    const { role, log } = this.#deps
    const reported = [report, obstacles, areTemplatesCurrent(templateLag, revisionAge)]
    if (sameData(reported, this.#reported)) return
    this.#reported = reported
    const started = report.revisions.filter(
      ({ directory, running }) => running !== '' && running !== ranBefore.get(directory),
    )
    for (const { directory, running } of started) log.info('running a new revision', { directory, revision: running })
    role.reportDeployment(started)
  }

  #reportOf({ progress, checks }: GateState): DeploymentReport {
    const { role, templates, digestOf, clock } = this.#deps
    const { onDisk, loaded, running, pending, verifiedAt } = progress
    const { own, external, passing } = findingsOf({ checks, served: this.#served, digestOf })
    return {
      revisions: [...new Set([...onDisk.keys(), ...running.keys()])].map(directory => ({
        directory,
        running: running.get(directory) ?? '',
        onDisk: onDisk.get(directory) ?? '',
      })),
      pending: sameRevisions(loaded, onDisk) ? pending : ['reload'],
      own,
      external: role.externalChecks?.isLeader === true ? external : undefined,
      passing,
      revisionAge: verifiedAt === undefined ? undefined : clock.monotonic() - verifiedAt,
      templateLag: templates.lagMs,
    }
  }

  /** An agent that is starting or stopping has no findings, which must not pass as a success. */
  #reportWithoutChecks(): DeploymentReport {
    const progress = { ...this.#state.progress, pending: allSteps }
    return { ...this.#reportOf({ progress, checks: noChecks }), external: undefined }
  }
}

/** Only a server can tell whether a lost tag matters, or whether a check with a digest passes on another host. */
const isVerified = ({ own, external, templateLag, revisionAge }: DeploymentReport): boolean =>
  own.suspects.every(({ state, digest }) => state === 'tag-lost' || digest !== undefined)
  && (external?.suspects.length ?? 0) === 0
  && areTemplatesCurrent(templateLag, revisionAge)

const byDirectory = (files: readonly RevisionFile[]): Revisions =>
  new Map(files.map(({ directory, revision }) => [directory, revision]))

const sameRevisions = (a: Revisions, b: Revisions): boolean => OverlayMap.differingKeys(a, b).length === 0

const recordsOf = (store: LastGoodStore): ReadonlyMap<string, string> =>
  new Map(store.all().map(({ path, text }) => [path, text]))

function persistChanges<Value extends object | string>(
  store: LastGoodStore,
  before: ReadonlyMap<string, Value>,
  after: ReadonlyMap<string, Value>,
  encode: (value: Value) => string,
): void {
  if (before === after) return
  for (const key of OverlayMap.differingKeys(before, after)) {
    const [previous, text] = [before.get(key), after.get(key)].map(value =>
      value === undefined ? undefined : encode(value),
    )
    if (text !== previous) store.set(key, text)
  }
}
