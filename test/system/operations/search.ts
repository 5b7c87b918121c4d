// Runs steps on a real fleet, and checks the rules after each.
import { setTimeout as sleep } from 'node:timers/promises'
import { failureLogsDirectory } from '../../support/failure-logs.js'
import { musterProcess } from '../../support/muster.js'
import { Fleet } from './fleet.js'
import { enrollments, running, upgraded, type Model } from './model.js'
import { withHosts } from './observer.js'
import { unloggedChanges, type ChangeEntry } from './rules/changes.js'
import { datacenterDifferences } from './rules/datacenters.js'
import { leftovers, measure } from './rules/leftovers.js'
import { holderDifferences, lockHandoverMs, lockOverlaps } from './rules/locks.js'
import { lookupViolations } from './rules/lookups.js'
import { leakedSecrets } from './rules/secrets.js'
import { agentDifferences, problemDifferences, voterDifferences } from './rules/state.js'
import { statusDifferences } from './rules/status.js'
import { cleanupSteps, planSteps, setup, type Step } from './steps.js'

/** Shorter than the interval of full syncs, which would hide a lost change. */
const settleMs = 40_000
/** The longest time until a client agent persists a change of its DNS views. */
const persistMs = 11_000

export interface Outcome {
  /** The steps that have run, without the setup and the cleanup. */
  readonly lines: readonly string[]
  readonly violations: readonly { readonly line: string; readonly text: string }[]
  readonly commands: readonly string[]
  /** The directory with the logs, if there are violations. */
  readonly logs: string | undefined
}

/** Polls until `check` finds nothing or the time is up, and returns what it found last. */
async function remaining(check: () => Promise<readonly string[]>, ms = settleMs): Promise<readonly string[]> {
  const start = performance.now()
  for (;;) {
    const waited = performance.now() - start
    const found = await check().catch((error: unknown) => [String(error)])
    if (found.length === 0 || waited > ms) return found
    await sleep(Math.min(100 + waited / 8, 1000))
  }
}

/** Like `remaining`, but rejects if anything remains. */
async function reach(check: () => Promise<readonly string[]>, ms = settleMs): Promise<void> {
  const found = await remaining(check, ms)
  if (found.length > 0) throw new Error(`after ${ms / 1000} s, ${found.join('; ')}`)
}

class Run {
  readonly violations: { line: string; text: string }[] = []
  readonly started: string[] = []
  readonly #fleet: Fleet
  readonly #hasStatus: boolean
  /** By host. Until a machine has enrolled, its answers are not those of the cluster. */
  readonly #enrolledAt = new Map<string, number>()
  #unsettled: Step[] = []
  #settledAt = Date.now()
  /** The states that ended within `persistMs` before `#settledAt`. */
  #recent: readonly { model: Model; until: number }[] = []

  constructor(fleet: Fleet, hasStatus: boolean) {
    this.#fleet = fleet
    this.#hasStatus = hasStatus
  }

  /** Rejects if a command fails or the fleet does not reach the model, because later steps would then mean nothing. */
  async steps(lines: readonly string[]): Promise<void> {
    const fleet = this.#fleet
    for (const line of lines) {
      // Planning all steps at once would block this process for so long that its lookups time out.
      const [step] = planSteps([line], fleet.model)
      if (step === undefined) throw new Error(`the step "${line}" is not possible`)
      const { operation, args, before, after } = step
      if (operation.waits) await this.#settle()
      fleet.transcript.add(`# ${line}`)
      this.started.push(line)
      this.#unsettled.push(step)
      fleet.model = after
      const servers = [...upgraded(after, 'server'), ...running(after, 'server')]
      fleet.operatorHost = (servers.find(({ host }) => !after.interrupted.has(host)) ?? servers[0])?.host ?? ''
      await operation.run({ fleet, before, after }, ...args)
      for (const [host, number] of enrollments(after))
        if (enrollments(before).get(host) !== number) this.#enrolledAt.set(host, Date.now())
      if (!line.endsWith('&')) await this.#settle()
    }
    await this.#settle()
  }

  report(texts: readonly string[]): void {
    const line = this.started.at(-1) ?? ''
    for (const text of texts.filter(one => !this.violations.some(known => known.text === one))) {
      this.violations.push({ line, text })
      this.#fleet.transcript.add(`# VIOLATION: ${text}`)
    }
  }

  async #settle(): Promise<void> {
    const fleet = this.#fleet
    const { model } = this.#fleet
    const steps = this.#unsettled
    if (steps.length === 0) return
    await reach(() => agentDifferences(fleet, model))
    await reach(() => voterDifferences(fleet, model))
    await reach(() => datacenterDifferences(fleet, model))
    await reach(() => problemDifferences(fleet, model, this.#hasStatus))
    await reach(() => holderDifferences(fleet, model), lockHandoverMs + settleMs)
    this.report(lockOverlaps(fleet))
    this.report(await leakedSecrets(fleet, model))
    if (this.#hasStatus) await reach(() => statusDifferences(fleet, model))
    this.report(await remaining(async () => unloggedChanges(steps, await this.#newChanges()), 15_000))
    const recent = this.#recent.map(one => one.model)
    for (const host of enrollments(model).keys())
      this.report(lookupViolations(steps, host, this.#newLookups(host), recent))
    this.#unsettled = []
    this.#settledAt = Date.now()
    const ended = steps.map(({ before }) => ({ model: before, until: this.#settledAt }))
    this.#recent = [...this.#recent.filter(({ until }) => until > this.#settledAt - persistMs), ...ended]
  }

  async #newChanges(): Promise<readonly ChangeEntry[]> {
    const target = `/v1/changes?limit=1000&since=${new Date(this.#settledAt).toISOString()}`
    const { Changes, Unresponsive } = await this.#fleet.get<{ Changes: ChangeEntry[]; Unresponsive: unknown[] }>(target)
    // A server that is off may have entries that were not copied, and the response reports that.
    return [...Changes, ...Unresponsive.map(() => ({ Kind: 'gap' }))]
  }

  #newLookups(host: string) {
    return this.#fleet
      .machine(host)
      .lookups.splice(0)
      .filter(({ time }) => time >= Math.max(this.#settledAt, this.#enrolledAt.get(host) ?? 0))
      .map(({ result, ...rest }) => ({
        ...rest,
        result: result instanceof Error ? result : withHosts(result, this.#fleet.addresses),
      }))
  }
}

/** Builds a fleet, runs the steps, and returns the fleet to its first state. */
export async function search(lines: readonly string[]): Promise<Outcome> {
  const { code, err } = await musterProcess(['version'])
  if (code !== 0) throw new Error(`muster does not run; MUSTER_PROGRAM must be the path of a dist/muster.js: ${err}`)
  const hasStatus = (await musterProcess(['status', '-h'])).code === 0
  const fleet = await Fleet.open()
  try {
    const run = new Run(fleet, hasStatus)
    let count: number | undefined
    try {
      await run.steps(setup)
      const first = await measure(fleet, fleet.model)
      await run.steps(lines)
      count = run.started.length
      await run.steps(cleanupSteps(fleet.model))
      run.report(await remaining(() => leftovers(fleet, fleet.model, first)))
    } catch (error) {
      run.report([error instanceof Error ? error.message : String(error)])
    }
    const { started, violations } = run
    const commands = [...fleet.transcript.commands]
    const logs = violations.length > 0 ? failureLogsDirectory('operations') : undefined
    if (logs !== undefined) {
      await Promise.all(fleet.history.flatMap(({ observer }) => observer?.stop() ?? []))
      for (const machine of fleet.history) if (machine.agent.running) await machine.attempt('muster doctor')
      fleet.saveLogs(logs)
    }
    return { lines: started.slice(setup.length, count), violations, commands, logs }
  } finally {
    await fleet.close()
  }
}
