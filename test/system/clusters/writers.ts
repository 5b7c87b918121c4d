import type { Test } from 'tap'
import type { ClusterAgent } from '../../support/cluster-agent.js'

/** The state of the write loop on one agent. */
interface Writer {
  isPaused: boolean
  currentWrite: Promise<void>
}

/** Runs one loop per agent that writes keys and reads them back until the test ends. No request may fail. */
export class Writers {
  readonly #writers = new Map<ClusterAgent, Writer>()
  readonly #acknowledged: string[] = []
  readonly #failures: string[] = []
  #stopped = false

  constructor(agents: readonly ClusterAgent[]) {
    for (const agent of agents) {
      const writer: Writer = { isPaused: false, currentWrite: Promise.resolve() }
      this.#writers.set(agent, writer)
      void this.#runWriter(agent, writer)
    }
  }

  /** Sends no requests to an agent while `run` runs, as if a load balancer had drained it. */
  async whileDrained(agent: ClusterAgent, run: () => Promise<void>): Promise<void> {
    const writer = this.#writers.get(agent)
    if (writer === undefined) throw new Error(`there is no writer for ${agent.name}`)
    writer.isPaused = true
    await writer.currentWrite
    await run()
    writer.isPaused = false
  }

  /** Stops the writers, and asserts that `agent` has every acknowledged write. */
  async verify(t: Test, agent: ClusterAgent): Promise<void> {
    this.#stopped = true
    await Promise.all([...this.#writers.values()].map(({ currentWrite }) => currentWrite))
    t.strictSame(this.#failures, [], 'no request has failed')
    const stored = new Set(await agent.get<string[]>('/v1/kv/writers?keys&consistent'))
    t.ok(this.#acknowledged.length > 0)
    t.strictSame(
      this.#acknowledged.filter(key => !stored.has(key)),
      [],
      `all ${this.#acknowledged.length} acknowledged writes are there`,
    )
  }

  async #runWriter(agent: ClusterAgent, writer: Writer): Promise<void> {
    for (let i = 0; !this.#stopped; i++) {
      if (!writer.isPaused) await (writer.currentWrite = this.#write(agent, `writers/${agent.name}/${i}`))
      await new Promise(resolve => setTimeout(resolve, 100))
    }
  }

  async #write(agent: ClusterAgent, key: string): Promise<void> {
    try {
      if ((await agent.put(`/v1/kv/${key}`, key)) !== 'true') throw new Error('the write was not applied')
      this.#acknowledged.push(key)
      if ((await agent.get<unknown[]>(`/v1/kv/${key}`)).length !== 1) throw new Error('the key is missing')
    } catch (error) {
      this.#failures.push(`${new Date().toISOString()} ${key}: ${String(error)}`)
    }
  }
}
