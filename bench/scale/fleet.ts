import { fork, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import { builtProgram } from '../../test/support/built-program.js'
import type { ClusterAgent } from '../../test/support/cluster-agent.js'
import { reportCoordinates } from './coordinate-reports.js'
import { agentName, agentToken, type FleetCommand, type FleetResponse } from './fleet-messages.js'

/** An agent has about ten open files, and a process may be limited to 20,000. */
const agentsPerProcess = 1000
/** By default, each process would let its heap grow as if it had the machine to itself. */
const execArgv = ['--max-old-space-size=1500']

/** Simulated client agents, which run in a few processes. */
export class Fleet {
  /** The numbers of the running agents, the oldest first. */
  readonly running = new Set<number>()
  /** The names of the agents that have been stopped. */
  readonly stopped = new Set<string>()
  // In memory, because each real agent has its own disk.
  readonly #directory = fs.mkdtempSync('/dev/shm/muster-fleet-')
  readonly #servers: readonly ClusterAgent[]
  readonly #processes: readonly ChildProcess[]
  readonly #stopReports: () => void
  #started = 0
  #lastId = 0

  /** @param defaultToken the token that all agents share for their services and DNS */
  constructor(size: number, servers: readonly ClusterAgent[], defaultToken: string) {
    const addresses = servers.map(({ address }) => address)
    const args = [this.#directory, defaultToken, ...addresses]
    this.#servers = servers
    this.#processes = Array.from({ length: Math.ceil(size / agentsPerProcess) }, () =>
      fork(builtProgram('bench/scale/simulated-agents'), args, { execArgv }).setMaxListeners(0),
    )
    this.#stopReports = reportCoordinates(this.running, addresses)
  }

  get pids(): readonly number[] {
    return this.#processes.map(({ pid = 0 }) => pid)
  }

  /** Resolves when the new agents have synced their services. */
  async start(count: number): Promise<void> {
    const agents = Array.from({ length: count }, () => this.#started++)
    for (const number of agents) {
      const NodeIdentities = [{ NodeName: agentName(number), Datacenter: 'dc1' }]
      await this.#servers[0]?.put('/v1/acl/token', { SecretID: agentToken(number), NodeIdentities })
    }
    await this.#distribute('start', agents)
    for (const number of agents) this.running.add(number)
  }

  /** Stops the oldest agents. */
  async stop(count: number, type: 'leave' | 'exit'): Promise<void> {
    const agents = [...this.running].slice(0, count)
    for (const number of agents) {
      this.running.delete(number)
      this.stopped.add(agentName(number))
    }
    await this.#distribute(type, agents)
  }

  /** Queries the DNS of every agent, and returns how many had no answer. */
  query(): Promise<number> {
    return this.#count('query')
  }

  /** Returns how many agents know no leader, as after a failed heartbeat. */
  disconnected(): Promise<number> {
    return this.#count('status')
  }

  /** Returns how many agents have been disconnected more than once since the last call. */
  relapses(): Promise<number> {
    return this.#count('relapses')
  }

  /** Makes every agent report the same invalid file. */
  async addProblem(): Promise<void> {
    await this.#count('problem')
  }

  async close(): Promise<void> {
    this.#stopReports()
    const running = this.#processes.filter(child => child.kill('SIGKILL'))
    await Promise.all(running.map(child => once(child, 'exit')))
    fs.rmSync(this.#directory, { recursive: true, force: true })
  }

  async #count(type: 'query' | 'status' | 'relapses' | 'problem'): Promise<number> {
    const failures = await Promise.all(this.#processes.map(child => this.#send(child, { type })))
    return failures.reduce((sum, one) => sum + one, 0)
  }

  async #distribute(type: 'start' | 'leave' | 'exit', agents: readonly number[]): Promise<void> {
    await Promise.all(
      this.#processes.map((child, at, all) =>
        this.#send(child, { type, agents: agents.filter(number => number % all.length === at) }),
      ),
    )
  }

  #send(child: ChildProcess, command: FleetCommand): Promise<number> {
    const id = ++this.#lastId
    return new Promise((resolve, reject) => {
      const onExit = (code: number | null): void => {
        reject(new Error(`a process of simulated agents exited with ${code}`))
      }
      const onMessage = (response: FleetResponse): void => {
        if (response.id !== id) return
        child.off('message', onMessage).off('exit', onExit)
        resolve(response.failures)
      }
      child.on('message', onMessage).once('exit', onExit).send({ id, command })
    })
  }
}
