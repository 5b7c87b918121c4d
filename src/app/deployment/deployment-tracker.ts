import type { Agent } from '../../agent/index.js'
import { asUnprovenChecks } from '../../compat/unproven-checks.js'
import { readRevisionFiles, type LastGoodStore } from '../../config/index.js'
import {
  areTemplatesCurrent,
  type DeploymentReport,
  type DirectoryRevision,
  type PendingCode,
} from '../../fleet/index.js'
import type { Clock, Timer } from '../../lib/async/clock.js'
import { sameData } from '../../lib/data/plain-data.js'
import type { Logger, Metrics } from '../../lib/telemetry/index.js'
import type { ProblemList } from '../problems/problem-list.js'
import type { AgentRole } from '../roles/role.js'
import type { Verification } from './verification.js'

/** While a deployment is incomplete, its state is polled after this share of its age, within these bounds in ms. */
const poll = { share: 0.1, min: 50, max: 1000 }
/** A poll visits every check. With thousands of them, the next poll waits this many times as long as the last took. */
const restFactor = 20

export interface DeploymentTrackerDeps {
  readonly agent: Agent
  readonly role: Pick<AgentRole, 'declarations' | 'reportDeployment'>
  readonly templates: { readonly isPending: boolean; readonly lagMs: number | undefined }
  readonly verification: Pick<Verification, 'revisionArrived' | 'filesApplied' | 'result'>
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
  /** The last valid revision that each directory has had on its disk. */
  readonly #arrived: Map<string, string>
  /** Times are monotonic. */
  #loadedAt = 0
  /** Of the last load, or of a later result of a suspect check. The catalog must have both. */
  #changedAt = 0
  /** When the last revision was applied, or a suspect check has last succeeded. */
  #verifiedAt: number | undefined
  /** What the last load still waits for. Later work of the same kind, such as the sync of a status, does not count. */
  #pending = allSteps
  /** What the servers have received, or are about to, without the ages. */
  #reported: unknown
  #shortestDelay = poll.min
  #timer: Timer | undefined
  #isClosed = false

  constructor(deps: DeploymentTrackerDeps) {
    const { store, metrics } = deps
    this.#deps = deps
    this.#running = new Map(store.all().map(({ path, text }) => [path, text]))
    this.#arrived = new Map(this.#running)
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
      this.#noticeRevisions()
      this.#restartPolling()
    })
    agent.onOverride(() => {
      this.#restartPolling()
    })
    this.#noticeRevisions()
    this.#restartPolling()
  }

  /** Reads the `REVISION` files, which may be newer than the last load. */
  report(): DeploymentReport {
    const { agent, templates, verification, clock } = this.#deps
    const loaded = byDirectory(agent.revisionFiles)
    const onDisk = byDirectory(readRevisionFiles(agent.configPaths))
    const result = verification.result()
    const { own = noFindings, external, hasCleared = false } = result ?? {}
    if (hasCleared) this.#onCleared()
    // An agent that is starting or stopping has no findings, which must not pass as a success.
    const pending = result === undefined ? allSteps : this.#pending
    return {
      revisions: [...new Set([...onDisk.keys(), ...this.#running.keys()])].map(directory => ({
        directory,
        running: this.#running.get(directory) ?? '',
        onDisk: onDisk.get(directory) ?? '',
      })),
      pending: sameData([...loaded], [...onDisk]) ? pending : ['reload'],
      checks: asUnprovenChecks(own.suspects),
      own,
      external,
      revisionAge: this.#verifiedAt === undefined ? undefined : clock.monotonic() - this.#verifiedAt,
      templateLag: templates.lagMs,
    }
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  /** A stream of reloads does not postpone the poll. */
  #restartPolling(): void {
    const isSlow = this.#delay() > this.#shortestDelay
    this.#loadedAt = this.#changedAt = this.#deps.clock.monotonic()
    if (isSlow || this.#timer === undefined) this.#schedule()
  }

  #delay(): number {
    const age = this.#deps.clock.monotonic() - this.#loadedAt
    return Math.min(Math.max(this.#shortestDelay, age * poll.share), poll.max)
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
    const { problems, role, verification, clock } = this.#deps
    const startedAt = clock.monotonic()
    this.#pending = this.#pending.filter(step => this.#isPending(step))
    const obstacles = problems.ofFiles()
    const isApplied = this.#pending.length === 0 && obstacles?.length === 0
    if (isApplied && verification.filesApplied()) this.#verifiedAt = clock.monotonic()
    const started = isApplied ? this.#adoptRevisions() : []
    const { revisionAge, templateLag, ...report } = this.report()
    const hasCurrentTemplates = areTemplatesCurrent(templateLag, revisionAge)
    const reported = [report, obstacles, hasCurrentTemplates]
    if (!sameData(reported, this.#reported)) role.reportDeployment(started)
    this.#reported = reported
    this.#shortestDelay = Math.max(poll.min, (clock.monotonic() - startedAt) * restFactor)
    const isVerified = report.checks.length === 0 && (report.external?.suspects.length ?? 0) === 0
    if (!isApplied || this.#pending.length > 0 || !isVerified || !hasCurrentTemplates) this.#schedule()
  }

  #noticeRevisions(): void {
    const { agent, verification } = this.#deps
    const arrived = agent.revisionFiles.filter(
      ({ directory, revision }) => revision !== '' && revision !== this.#arrived.get(directory),
    )
    for (const { directory, revision } of arrived) this.#arrived.set(directory, revision)
    if (arrived.length > 0) verification.revisionArrived()
  }

  /** The next stage of a deployment may rely on an instance that has just become healthy. */
  #onCleared(): void {
    const { agent, clock } = this.#deps
    const now = clock.monotonic()
    if (this.#verifiedAt !== undefined) this.#verifiedAt = now
    if (agent.syncLagMs > 0 && !this.#pending.includes('sync')) {
      this.#changedAt = now
      this.#pending = ['sync', ...this.#pending]
    }
    if (this.#timer === undefined) this.#schedule()
  }

  #isPending(step: Step): boolean {
    const { agent, role, templates, clock } = this.#deps
    switch (step) {
      case 'removal':
        return agent.lastReload.removalsWait.length > 0
      case 'sync':
        // A change that the load has made is at least as old as the load. The margin is for rounding.
        return !agent.readiness().ready || clock.monotonic() - this.#changedAt < agent.syncLagMs + 1
      case 'declared':
        return role.declarations?.isApplied === false
      case 'template':
        return templates.isPending
    }
  }

  /** Returns the revisions that have started to run. */
  #adoptRevisions(): readonly DirectoryRevision[] {
    const { agent, store, log } = this.#deps
    const loaded = byDirectory(agent.revisionFiles)
    for (const directory of this.#running.keys())
      if (!loaded.has(directory) && this.#running.delete(directory)) store.set(directory, undefined)
    const changed = [...loaded].filter(
      ([directory, revision]) => !['', this.#running.get(directory)].includes(revision),
    )
    for (const [directory, revision] of changed) {
      this.#running.set(directory, revision)
      store.set(directory, revision)
      log.info('running a new revision', { directory, revision })
    }
    return changed.map(([directory, revision]) => ({ directory, running: revision, onDisk: revision }))
  }
}

type Step = Exclude<PendingCode, 'reload'>
const noFindings = { suspects: [], unverified: [] }
const allSteps: readonly Step[] = ['sync', 'removal', 'declared', 'template']

const byDirectory = (files: Agent['revisionFiles']): ReadonlyMap<string, string> =>
  new Map(files.map(({ directory, revision }) => [directory, revision]))
