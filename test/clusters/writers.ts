import type { Test } from 'tap'
import type { ClusterAgent } from '../support/cluster-agent.js'

/** A program that uses one agent: `turn` is what it is at, `away` whether it leaves its agent alone. */
interface Program {
  away: boolean
  turn: Promise<void>
}

/**
 * Programs that write one key after the other and read it back, each through an agent of its own, for as long as a test
 * lasts. None of their requests may fail.
 */
export class Writers {
  readonly #programs = new Map<ClusterAgent, Program>()
  readonly #acknowledged: string[] = []
  readonly #failures: string[] = []
  #stopped = false

  constructor(agents: readonly ClusterAgent[]) {
    for (const agent of agents) {
      const program: Program = { away: false, turn: Promise.resolve() }
      this.#programs.set(agent, program)
      void this.#use(agent, program)
    }
  }

  /** Has nobody use an agent while something is done with it, as a load balancer would. */
  async without(agent: ClusterAgent, run: () => Promise<void>): Promise<void> {
    const program = this.#programs.get(agent)
    if (program === undefined) throw new Error(`nobody uses ${agent.name}`)
    program.away = true
    await program.turn
    await run()
    program.away = false
  }

  /** Ends them, and looks through one agent for everything that was acknowledged. */
  async verify(t: Test, agent: ClusterAgent): Promise<void> {
    this.#stopped = true
    await Promise.all([...this.#programs.values()].map(({ turn }) => turn))
    t.strictSame(this.#failures, [], 'no request has failed')
    const kept = new Set(await agent.get<string[]>('/v1/kv/writers?keys&consistent'))
    t.ok(this.#acknowledged.length > 0)
    t.strictSame(
      this.#acknowledged.filter(key => !kept.has(key)),
      [],
      `all ${this.#acknowledged.length} acknowledged writes are there`,
    )
  }

  async #use(agent: ClusterAgent, program: Program): Promise<void> {
    for (let i = 0; !this.#stopped; i++) {
      if (!program.away) await (program.turn = this.#write(agent, `writers/${agent.name}/${i}`))
      await new Promise(resolve => setTimeout(resolve, 100))
    }
  }

  async #write(agent: ClusterAgent, key: string): Promise<void> {
    try {
      if ((await agent.put(`/v1/kv/${key}`, key)) !== 'true') throw new Error('it was not written')
      this.#acknowledged.push(key)
      if ((await agent.get<unknown[]>(`/v1/kv/${key}`)).length !== 1) throw new Error('it is not there')
    } catch (error) {
      this.#failures.push(`${new Date().toISOString()} ${key}: ${String(error)}`)
    }
  }
}
