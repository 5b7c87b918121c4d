import { setImmediate, setTimeout } from 'node:timers/promises'
import type { Machine } from './machine/machine.js'
import type { Instance, State } from './model/state.js'
import { uninterrupted } from './model/steps.js'
import { requireCatalog, requireDeclared, requireStatuses, sendReports } from './rules/checks.js'
import { requireDns, requireFound } from './rules/dns.js'
import { requirePrivacy } from './rules/privacy.js'
import { requireProblems } from './rules/problems.js'
import { Violation } from './rules/violation.js'

const tickMs = 250
/** Longer than the interval of the checks, so that each has run since the step. */
const ticksPerStep = 5
/** A check of a server in this process needs a number of turns of the event loop, however busy the machine is. */
const turnsPerTick = 8
/** The limits count ticks and not real time, so a stalled process does not reach them sooner. */
const patience = { fastTicks: 40, slowTicks: 100, slowTickRealMs: 20 }

/** Lets the agent's time pass during one step, and looks up the instances that the step must not interrupt. */
export class Settling {
  readonly #machine: Machine
  readonly #uninterrupted: readonly (readonly [Instance, Instance])[]

  constructor(machine: Machine, before: State, after: State) {
    this.#machine = machine
    this.#uninterrupted = uninterrupted(before, after)
  }

  /** Waits for a request or a command, with lookups meanwhile. */
  during<Result>(work: Promise<Result>): Promise<Result> {
    return this.#machine.whileClockRuns(work, () => this.#lookUp())
  }

  async tick(ms = tickMs): Promise<void> {
    await this.#machine.clock.advance(ms)
    for (let turn = 0; turn < turnsPerTick; turn++) await setImmediate()
    await this.#lookUp()
  }

  /** Waits until the agent matches the model. */
  async reach(state: State): Promise<void> {
    const { clients } = this.#machine
    await this.#eventually(() => requireDeclared(clients, state))
    await this.#machine.whileClockRuns(sendReports(clients, state))
    for (let count = 0; count < ticksPerStep; count++) await this.tick()
    await this.#eventually(async () => {
      await requirePrivacy(clients, state)
      await requireStatuses(clients, state)
      await requireCatalog(clients, state)
      await requireDns(clients, state)
      await requireProblems(clients, state)
    })
  }

  #lookUp(): Promise<void> {
    return requireFound(this.#machine.clients, this.#uninterrupted)
  }

  async #eventually(requirement: () => Promise<void>): Promise<void> {
    for (let ticks = 0; ; ticks++) {
      try {
        await requirement()
        return
      } catch (error) {
        const mayPassLater = error instanceof Violation && error.rule !== 'privacy'
        if (!mayPassLater || ticks >= patience.fastTicks + patience.slowTicks) throw error
      }
      if (ticks >= patience.fastTicks) await setTimeout(patience.slowTickRealMs)
      await this.tick()
    }
  }
}
