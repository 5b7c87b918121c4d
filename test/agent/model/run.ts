import fs from 'node:fs'
import path from 'node:path'
import JSON5 from 'json5'
import type { Agent } from '../../../src/agent/index.js'
import { nextTurn } from '../../../src/lib/async/next-turn.js'
import { errorCode, errorMessage } from '../../../src/lib/errors.js'
import { SteppedClock } from './clock.js'
import { editFiles, restoreRequiredFiles } from './edits.js'
import { describe } from './entries.js'
import { Machine, StartRejected } from './machine.js'
import { mayBeRejected, sendRequest } from './requests.js'
import { CatalogRules } from './rules/catalog.js'
import { EntryRules } from './rules/entries.js'
import { FileRules } from './rules/files.js'
import { ObservationRules } from './rules/observations.js'
import { verifyPlan, verifyReport } from './rules/reports.js'
import { SettingRules, verifyRejectedStart } from './rules/settings.js'
import { verifySettled } from './rules/settled.js'
import { StatusRules } from './rules/statuses.js'
import { ThresholdRules } from './rules/thresholds.js'
import { violated } from './rules/violation.js'
import { Servers } from './servers.js'
import { takeSnapshot, type Snapshot } from './snapshot.js'
import type { RequestStep, Step, StepOf } from './steps.js'

/** Longer than the delays of removals, the retry of a sync, and the interval at which containers are listed. */
const settleMs = 17_000
const forbiddenLog = /^repaired a difference|^a reload failed/

type Trace = (line: string) => void

const isSameList = (a: readonly unknown[], b: readonly unknown[]): boolean =>
  a.length === b.length && a.every((one, index) => one === b[index])

/** Runs steps on a new machine below `directory`, and rejects at the first violation of a rule. */
export async function runSteps(directory: string, steps: readonly Step[], trace?: Trace): Promise<void> {
  const clock = new SteppedClock()
  const setup = steps[0]?.do === 'set-up' ? steps[0] : {}
  const machine = new Machine(fs.mkdtempSync(path.join(directory, 'run-')), clock, await Servers.open(clock), setup)
  const run = new Run(machine, trace)
  try {
    await run.start('reboot')
    for (const step of steps) {
      trace?.(JSON5.stringify(step))
      await run.apply(step)
      await (step.pause === 'settle' ? run.settle() : run.wait(step.pause))
    }
    machine.servers.state = 'up'
    await run.settle()
  } catch (error) {
    if (!(error instanceof StartRejected)) throw error
    // The sequence ends here.
    verifyRejectedStart(error, machine.disk)
  } finally {
    await run.stop()
    await machine.servers.close()
    fs.rmSync(machine.root, { recursive: true })
  }
}

/** Drives an agent, and shows the rules its state after each request, reload and timer. */
class Run {
  readonly #machine: Machine
  readonly #trace: Trace | undefined
  readonly #files: FileRules
  readonly #settings: SettingRules
  readonly #entries = new EntryRules()
  readonly #statuses = new StatusRules()
  readonly #thresholds = new ThresholdRules()
  readonly #catalog: CatalogRules
  /** The snapshots that the rules have not seen yet. */
  readonly #pending: Snapshot[] = []
  readonly #errors: unknown[] = []
  #agent: Agent
  #observations: ObservationRules | undefined
  #last: Snapshot
  /** The objects that the last snapshot was made from. Most timers change none of them. */
  #seen: readonly unknown[] = []

  constructor(machine: Machine, trace: Trace | undefined) {
    this.#machine = machine
    this.#trace = trace
    this.#files = new FileRules(machine.disk)
    this.#settings = new SettingRules(machine.disk)
    this.#catalog = new CatalogRules(machine.servers)
    this.#agent = machine.createAgent(true)
    this.#last = this.#snapshot()
    machine.disk.onChange = change => {
      this.#files.edited(change, machine.clock.monotonic(), this.#last)
      this.#settings.edited(change)
      if (change.after !== undefined) this.#entries.saved(change.file, machine.clock.monotonic(), this.#last)
    }
  }

  async start(start: 'restart' | 'reboot'): Promise<void> {
    this.#observations = new ObservationRules(this.#agent)
    this.#agent.start().catch((error: unknown) => this.#errors.push(error))
    await this.#idle()
    this.#agent.onReload(reload => this.#pending.push({ ...this.#snapshot(), reload }))
    this.#pending.push({ ...this.#snapshot(), start })
    this.#verify()
  }

  async stop(onIdle = (): void => undefined): Promise<void> {
    const { clock, servers } = this.#machine
    const closed = this.#agent.close()
    do await this.#idle().then(onIdle)
    while (servers.inFlight > 0 && clock.runNext(Infinity))
    await this.#finish(closed, onIdle)
  }

  async apply(step: Step): Promise<void> {
    const { disk, engine, servers, targets } = this.#machine
    switch (step.do) {
      case 'run-container':
      case 'container':
        engine.apply(step)
        await this.#idle()
        this.#verify()
        return
      case 'target':
        targets.set(step.port, step.is)
        if (step.port === 3) await servers.setOtherNode(step.is === 'up' ? 'passing' : 'critical')
        return
      case 'token':
        servers.permissions.set(step.token, step.writes)
        return
      case 'servers':
        servers.state = step.are
        return
      case 'set-up':
        return
      case 'revision':
        disk.writeRevision(step)
        return
      case 'referenced-file':
        disk.writeValue(step.is === 'changed')
        if (step.withRevision) disk.writeRevision({ directory: 'conf', to: 'new' })
        return
      case 'plan':
        return this.#plan()
      case 'reload':
        return this.#reload()
      case 'restart':
        return this.#restart(step)
      case 'wait':
        return this.wait(step.ms)
      case 'register':
      case 'register-as-declared':
      case 'deregister':
      case 'register-check':
      case 'deregister-check':
      case 'pass-ttl':
      case 'maintenance':
        return this.#request(step)
      default:
        return editFiles(disk, step, ms => this.wait(ms))
    }
  }

  async wait(ms: number): Promise<void> {
    const { clock } = this.#machine
    for (const end = clock.monotonic() + ms; clock.runNext(end);) {
      await this.#idle()
      this.#verify()
    }
  }

  async settle(): Promise<void> {
    await this.wait(settleMs)
    if (!this.#agent.settings.autoReloadConfig) {
      await this.#reload()
      // An alias follows its target on a timer.
      await this.wait(1000)
    }
    // A container that was found late, or a service that was reaped, may have made a file valid or invalid.
    for (let i = 0; i < 10 && this.#agent.lastReload.removalsWait.length > 0; i++) await this.wait(1000)
    // A check that has just been added reaches the catalog with its first result.
    const isWaiting = () =>
      this.#agent.observeChecks()?.checks.some(({ kind, runs }) => kind !== 'ttl' && runs.latestAt === undefined)
    for (let i = 0; i < 10 && isWaiting(); i++) await this.wait(1000)
    this.#pending.push(this.#snapshot())
    this.#verify()
    verifySettled(this.#agent, this.#machine, this.#last, {
      records: this.#entries,
      files: this.#files,
      settings: this.#settings,
    })
  }

  /** Does not wait for the response, so the next step may overlap with a slow sync. */
  async #request(step: RequestStep): Promise<void> {
    const sent = sendRequest(this.#agent, this.#machine.disk, this.#last, step)
    if (sent === undefined) return
    const [request, response] = sent
    const snapshot = this.#pending[0] ?? this.#snapshot()
    this.#pending[0] = { ...snapshot, request }
    response.catch((error: unknown) => {
      this.#pending[0] = snapshot
      if (errorCode(error) !== 'AGENT_DECLARED' || !mayBeRejected(request, this.#last)) this.#errors.push(error)
    })
    await this.#idle()
    this.#verify()
  }

  /** The other rules notice if a plan has consumed an edit or ended a delay. */
  async #plan(): Promise<void> {
    const { dataDir } = this.#machine
    const agent = this.#agent
    const state = () => [agent.lastReload, agent.settings, ...this.#objects(), ...dataDir.values()]
    await this.#idle()
    const before = state()
    let turns = 0
    await this.#finish(agent.plan(), () => {
      turns++
      this.#verify()
    })
    // A plan waits for the reload in progress, and timers run meanwhile.
    if (turns === 1 && !isSameList(before, state())) violated('plan', 'a plan has changed the agent or its data')
  }

  async #reload(): Promise<void> {
    const both = this.#agent
      .plan()
      .then(async plan => [plan, this.#agent.lastReload, await this.#agent.reload('api')] as const)
    const [plan, previous, report] = await this.#finish(both, () => {
      this.#verify()
    })
    // An automatic reload may have been queued before the requested one.
    if (report.number === previous.number + 1) verifyPlan(plan, report)
  }

  async #restart({ after, downMs, withoutAutoReload }: StepOf<'restart'>): Promise<void> {
    const machine = this.#machine
    // After a crash, the next agent lacks what this one writes while it closes.
    if (after === 'crash') machine.dataDir = new Map(machine.dataDir)
    await this.stop(() => {
      // An agent finishes the reload in progress, and its checks run until then.
      if (after !== 'crash' && this.#pending.length + machine.probeEvents.length > 0) this.#verify()
    })
    for (const end = machine.clock.monotonic() + downMs; machine.clock.runNext(end);) await this.#idle()
    if (after === 'reboot') machine.boots++
    this.#pending.length = 0
    restoreRequiredFiles(machine.disk)
    this.#agent = machine.createAgent(withoutAutoReload !== true)
    await this.start(after === 'reboot' ? 'reboot' : 'restart')
  }

  /** Runs timers until `work` is done. */
  async #finish<Result>(work: Promise<Result>, onIdle: () => void): Promise<Result> {
    const { clock } = this.#machine
    const state = { isDone: false }
    void Promise.allSettled([work]).then(() => (state.isDone = true))
    const end = clock.monotonic() + settleMs
    do {
      await this.#idle()
      onIdle()
      if (state.isDone) return work
    } while (clock.runNext(end))
    throw new Error('the agent does not respond')
  }

  /**
   * Waits until only timers are left. The agent does no real I/O in the background, so it is idle once nothing waits
   * for the next turn of the loop. A fixed number of turns is not enough: sliced work needs more on a busy machine.
   */
  async #idle(): Promise<void> {
    do await nextTurn()
    while (process.getActiveResourcesInfo().includes('Immediate'))
  }

  #objects(): readonly unknown[] {
    const agent = this.#agent
    return [agent.declared, this.#machine.engine.inspected, ...agent.services().values(), ...agent.checks().values()]
  }

  #snapshot(): Snapshot {
    this.#seen = this.#objects()
    return takeSnapshot(this.#agent, this.#machine)
  }

  #verify(): void {
    const { log, probeEvents } = this.#machine
    if (!isSameList(this.#objects(), this.#seen) || probeEvents.length > 0) this.#pending.push(this.#snapshot())
    if (this.#trace !== undefined) this.#describePending().forEach(this.#trace)
    for (const error of this.#errors.splice(0)) violated('error', errorMessage(error))
    for (const { message, fields } of log.lines.splice(0))
      if (forbiddenLog.test(message)) violated('log', `${message} ${JSON.stringify(fields)}`)
    for (const now of this.#pending.splice(0)) {
      const before = this.#last
      this.#last = now
      this.#files.verify(before, now)
      this.#settings.verify(before, now)
      this.#entries.verify(before, now)
      this.#statuses.verify(before, now)
      this.#thresholds.verify(before, now)
      verifyReport(before, now)
      this.#catalog.observed(now)
    }
    this.#observations?.verify()
    const isReady = this.#agent.readiness().ready
    this.#catalog.verify(!isReady || this.#agent.syncDenials().length > 0 || this.#agent.syncLagMs > 0)
  }

  #describePending(): readonly string[] {
    const { log, servers, clock } = this.#machine
    const states = this.#pending.map(({ services, checks }) => [
      ...[...services.values()].map(service => `${describe(service)} from ${service.source}`),
      ...[...checks.values()].map(check => `${describe(check)} from ${check.source}, ${check.status}`),
    ])
    const revisions = servers.revisions.map(instances =>
      instances.flatMap(({ service, checks }) => [describe(service), ...checks.map(one => `${one.id} ${one.status}`)]),
    )
    return [
      ...log.lines.map(({ level, message, fields }) => `${level}: ${message} ${JSON5.stringify(fields)}`),
      ...states.map(entries => `agent: ${entries.join('; ')}`),
      ...revisions.map(entries => `catalog: ${entries.join('; ')}`),
    ].map(line => `  ${clock.monotonic()} ms ${line}`)
  }
}
