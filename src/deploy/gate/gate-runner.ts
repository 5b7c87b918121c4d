import { readRevisionFiles, type RevisionFile } from '../../config/index.js'
import type { DeploymentReport } from '../../fleet/index.js'
import type { Timer } from '../../lib/async/clock.js'
import { MachineRunner } from '../../lib/async/machine-runner.js'
import { decodeCheck } from './check-records.js'
import { copySearchStart, isCopying } from './copy.js'
import type { GateDependencies } from './dependencies.js'
import { firstChangeAfter } from './first-change.js'
import { awaitsExternalChecks, next } from './next.js'
import { reportOf } from './report.js'
import { initialState, type GateAction, type GateEvent, type GateState, type Progress, type Readings } from './state.js'

/** The gate is polled after this share of the time since the last load, within these bounds in ms. */
const poll = { share: 0.1, min: 50, max: 1000 }
/** The next poll waits at least this many times as long as the last one took. */
const restFactor = 20

/** Turns what happens on the agent into events of the gate, and performs its actions. */
export class GateRunner {
  readonly #deps: GateDependencies
  readonly #machine: MachineRunner<GateState, GateEvent, GateAction>
  /** Monotonic. */
  #loadedAt = 0
  #shortestDelay = poll.min
  #nextPoll: { readonly timer: Timer; readonly at: number } | undefined
  #isOpen = false

  constructor(deps: GateDependencies) {
    const { agent, persistence, clock, metrics } = deps
    this.#deps = deps
    const checks = new Map(persistence.suspects.all().map(({ path, text }) => [path, decodeCheck(text)]))
    const state = initialState({
      now: clock.monotonic(),
      running: new Map(persistence.revisions.all().map(({ path, text }) => [path, text])),
      loaded: byDirectory(agent.revisionFiles),
      checks,
      isUpgrade: checks.size === 0 && persistence.restore().statuses.size > 0,
    })
    this.#machine = new MachineRunner(state, {
      next,
      perform: actions => {
        for (const action of actions) this.#perform(action)
      },
    })
    metrics.gauges('config.revision', '1 for the revision that runs from each config directory', {
      label: 'directory',
      derived: { label: 'revision', of: directory => this.#machine.state.running.get(directory) ?? '' },
      read: () => Object.fromEntries([...this.#machine.state.running.keys()].map(directory => [directory, 1])),
    })
  }

  start(): void {
    const { agent, tokenAudit, clock } = this.#deps
    this.#isOpen = true
    agent.onReload((_, scope) => {
      // A new revision is to blame for what the checks do from here on.
      if (scope === 'revision' || scope === 'everything') this.#observe(true)
      this.#onLoad()
      const { state } = this.#machine
      tokenAudit?.update({ isDeployment: state.deployment.phase === 'arrived' || isCopying(state) })
    })
    agent.onOverride(() => {
      this.#restartPolling({ type: 'overridden', now: clock.monotonic() })
    })
    agent.checkChanges.onChange(() => {
      if (this.#nextPoll === undefined) this.#schedule()
    })
    this.#onLoad()
  }

  /** Includes what has happened since the last poll, but does not change the state. */
  report(): DeploymentReport {
    const observation = this.#deps.observer.peek(true)
    const { state } = next(this.#machine.state, { type: 'observed', readings: this.#readings(), observation })
    return reportOf(state)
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
    const now = clock.monotonic()
    const revisions = byDirectory(agent.revisionFiles)
    const after = copySearchStart(this.#machine.state, revisions, now)
    // eslint-disable-next-line no-restricted-syntax -- The times of files are those of the wall clock.
    const toUnix = clock.now() - now
    const firstChangeAt = after === undefined ? undefined : firstChangeAfter(agent.configPaths, after + toUnix) - toUnix
    this.#restartPolling({ type: 'loaded', now, revisions, firstChangeAt })
  }

  #restartPolling(event: GateEvent): void {
    this.#machine.dispatch(event)
    this.#loadedAt = this.#deps.clock.monotonic()
    this.#schedule()
  }

  /** Never postpones a poll, so that a stream of reloads cannot prevent it. */
  #schedule(): void {
    const { clock } = this.#deps
    const now = clock.monotonic()
    const delay = Math.min(Math.max(this.#shortestDelay, (now - this.#loadedAt) * poll.share), poll.max)
    if (!this.#isOpen || (this.#nextPoll?.at ?? Infinity) <= now + delay) return
    this.#nextPoll?.timer.cancel()
    const timer = clock.after(delay, () => {
      this.#nextPoll = undefined
      this.#poll()
    })
    this.#nextPoll = { timer, at: now + delay }
  }

  #poll(): void {
    const { clock } = this.#deps
    const startedAt = clock.monotonic()
    this.#observe(awaitsExternalChecks(this.#machine.state))
    if (!this.#machine.state.isSettled) this.#machine.dispatch({ type: 'polled', progress: this.#progress() })
    this.#shortestDelay = Math.max(poll.min, (clock.monotonic() - startedAt) * restFactor)
    const { state } = this.#machine
    if (!state.isSettled || awaitsExternalChecks(state)) this.#schedule()
  }

  #progress(): Progress {
    const { agent, role, templates, tokenAudit, problems } = this.#deps
    const busy = {
      sync: !agent.readiness().ready || tokenAudit?.isPending === true,
      removal: agent.lastReload.removalsWait.length > 0,
      declared: role.declarations?.isApplied === false,
      template: templates.isPending,
    }
    return { busy, obstacles: problems.ofFiles() }
  }

  #observe(includesExternal: boolean): void {
    const observation = this.#deps.observer.take(includesExternal)
    this.#machine.dispatch({ type: 'observed', readings: this.#readings(), observation })
  }

  #readings(): Readings {
    const { agent, role, templates, clock } = this.#deps
    return {
      onDisk: byDirectory(readRevisionFiles(agent.configPaths)),
      now: clock.monotonic(),
      isLeader: role.externalChecks?.isLeader === true,
      syncLag: agent.syncLagMs,
      templateLag: templates.lagMs,
    }
  }

  #perform(action: GateAction): void {
    const { role, observer, persistence, log } = this.#deps
    switch (action.type) {
      case 'persist-check':
        persistence.suspects.set(action.key, action.text)
        return
      case 'persist-revision':
        persistence.revisions.set(action.directory, action.revision)
        return
      case 'rerun-checks':
        observer.rerun(key => this.#machine.state.checks.all.get(key)?.suspicion !== undefined)
        return
      case 'report':
        for (const { directory, running } of action.started)
          log.info('running a new revision', { directory, revision: running })
        role.reportDeployment(action.started)
    }
  }
}

const byDirectory = (files: readonly RevisionFile[]): ReadonlyMap<string, string> =>
  new Map(files.map(({ directory, revision }) => [directory, revision]))
