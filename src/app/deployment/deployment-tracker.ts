import type { Agent } from '../../agent/index.js'
import { readRevisionFiles, type LastGoodStore } from '../../config/index.js'
import type { DeploymentReport, DirectoryRevision, PendingCode } from '../../fleet/index.js'
import type { Clock, Timer } from '../../lib/async/clock.js'
import { sameData } from '../../lib/data/plain-data.js'
import type { Logger, Metrics } from '../../lib/telemetry/index.js'
import type { ProblemList } from '../problems/problem-list.js'
import type { AgentRole } from '../roles/role.js'
import { unprovenChecks } from './unproven-checks.js'

/** While a deployment is incomplete, its state is polled after this share of its age, within these bounds in ms. */
const poll = { share: 0.1, min: 50, max: 1000 }

export interface DeploymentTrackerDeps {
  readonly agent: Agent
  readonly role: Pick<AgentRole, 'declarations' | 'reportDeployment'>
  readonly templates: { readonly isPending: boolean }
  readonly problems: Pick<ProblemList, 'ofFiles'>
  /** Persists the running revision of each directory, for a restart with invalid files. */
  readonly store: LastGoodStore
  readonly clock: Clock
  readonly log: Logger
  readonly metrics: Metrics
}

/** Decides when the revisions that the agent has loaded count as running, and tells the servers how far it is. */
export class DeploymentTracker {
  readonly #deps: DeploymentTrackerDeps
  /** By directory. */
  readonly #running: Map<string, string>
  /** Times are monotonic. */
  #loadedAt = 0
  /** When the running revision and the one before it were complete. */
  #completedAt = { last: -Infinity, previous: -Infinity }
  /** What the last load still waits for. Later work of the same kind, such as the sync of a status, does not count. */
  #pending = allSteps
  /** What the servers have received, or are about to. */
  #reported: DeploymentReport | undefined
  #obstacles: readonly string[] | undefined
  #timer: Timer | undefined
  #isClosed = false

  constructor(deps: DeploymentTrackerDeps) {
    const { store, metrics } = deps
    this.#deps = deps
    this.#running = new Map(store.all().map(({ path, text }) => [path, text]))
    metrics.gauges('config.revision', '1 for the revision that runs from each config directory', {
      label: 'directory',
      derived: { label: 'revision', of: directory => this.#running.get(directory) ?? '' },
      read: () => Object.fromEntries([...this.#running.keys()].map(directory => [directory, 1])),
    })
  }

  start(): void {
    const { agent } = this.#deps
    agent.onReload(() => {
      this.#pending = allSteps
      this.#restartPolling()
    })
    agent.onOverride(() => {
      this.#restartPolling()
    })
    this.#restartPolling()
  }

  /** Reads the `REVISION` files, which may be newer than the last load. */
  report(): DeploymentReport {
    const { agent } = this.#deps
    const [loaded, onDisk] = [byDirectory(agent.revisionFiles), byDirectory(readRevisionFiles(agent.configPaths))]
    this.#reported = {
      revisions: [...new Set([...onDisk.keys(), ...this.#running.keys()])].map(directory => ({
        directory,
        running: this.#running.get(directory) ?? '',
        onDisk: onDisk.get(directory) ?? '',
      })),
      pending: sameData([...loaded], [...onDisk]) ? this.#pending : ['reload'],
      checks: unprovenChecks(agent.unsuccessfulChecks(), agent.checks(), this.#completedAt.previous),
    }
    return this.#reported
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  /** A stream of reloads does not postpone the poll. */
  #restartPolling(): void {
    const isSlow = this.#delay() > poll.min
    this.#loadedAt = this.#deps.clock.monotonic()
    if (isSlow || this.#timer === undefined) this.#schedule()
  }

  #delay(): number {
    return Math.min(Math.max(poll.min, (this.#deps.clock.monotonic() - this.#loadedAt) * poll.share), poll.max)
  }

  #schedule(): void {
    this.#timer?.cancel()
    if (!this.#isClosed)
      this.#timer = this.#deps.clock.after(this.#delay(), () => {
        this.#timer = undefined
        this.#update()
      })
  }

  #update(): void {
    const { problems, role } = this.#deps
    this.#pending = this.#pending.filter(step => this.#isPending(step))
    const obstacles = problems.ofFiles()
    const isApplied = this.#pending.length === 0 && obstacles?.length === 0
    const started = isApplied ? this.#adoptRevisions() : []
    const before = [this.#reported, this.#obstacles]
    const report = this.report()
    this.#obstacles = obstacles
    if (!sameData([report, obstacles], before)) role.reportDeployment(started)
    if (!isApplied || report.checks.length > 0) this.#schedule()
  }

  #isPending(step: Step): boolean {
    const { agent, role, templates, clock } = this.#deps
    switch (step) {
      case 'removal':
        return agent.lastReload.removalsWait.length > 0
      case 'sync':
        // A change that the load has made is at least as old as the load. The margin is for rounding.
        return !agent.readiness().ready || clock.monotonic() - this.#loadedAt < agent.syncLagMs + 1
      case 'declared':
        return role.declarations?.isApplied === false
      case 'template':
        return templates.isPending
    }
  }

  /** Returns the revisions that have started to run. */
  #adoptRevisions(): readonly DirectoryRevision[] {
    const { agent, store, clock, log } = this.#deps
    const loaded = byDirectory(agent.revisionFiles)
    for (const directory of this.#running.keys())
      if (!loaded.has(directory) && this.#running.delete(directory)) store.set(directory, undefined)
    const changed = [...loaded].filter(
      ([directory, revision]) => !['', this.#running.get(directory)].includes(revision),
    )
    if (changed.length > 0) this.#completedAt = { last: clock.monotonic(), previous: this.#completedAt.last }
    for (const [directory, revision] of changed) {
      this.#running.set(directory, revision)
      store.set(directory, revision)
      log.info('running a new revision', { directory, revision })
    }
    return changed.map(([directory, revision]) => ({ directory, running: revision, onDisk: revision }))
  }
}

type Step = Exclude<PendingCode, 'reload'>
const allSteps: readonly Step[] = ['sync', 'removal', 'declared', 'template']

const byDirectory = (files: Agent['revisionFiles']): ReadonlyMap<string, string> =>
  new Map(files.map(({ directory, revision }) => [directory, revision]))
