import type { Clock } from '../../lib/async/clock.js'
import { MusterError } from '../../lib/errors.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { isUnreachable, wasNotSent, type RpcCallOptions, type RpcClient } from '../rpc/index.js'
import { lanAddress } from '../addresses.js'
import type { ServerInfo } from '../types.js'
import { timingsOf } from '../timings.js'
import { ServerMonitor } from '../server-monitor.js'

/**
 * How long an unreachable server is tried last, in ms. Long enough for it to recover, short enough to rebalance load.
 */
const failedPenaltyMs = 30_000
/** Far above any real cluster. Prevents an untrusted response from growing the pool. */
const maxServers = 64

export interface ServerPoolOptions {
  /** This agent's node ID, which determines its preferred server. */
  readonly agentId: string
  readonly initial: readonly ServerInfo[]
  readonly rpc: RpcClient
  /** Returns the agent token, or '' if there is none. Used for RPCs that specify no token. */
  readonly token?: () => string
  readonly clock: Clock
  /** Called when the servers change, so that they can be persisted. */
  readonly changed?: (servers: readonly ServerInfo[]) => void
}

interface PoolEntry {
  readonly info: ServerInfo
  readonly address: string
  readonly rank: number
  /** When the server was last unreachable, in monotonic ms; -Infinity if it has not failed, or has responded since. */
  failedAt: number
}

/**
 * The datacenter's servers as known to a client agent. Each agent orders them by a hash of its ID and theirs
 * (rendezvous hashing). Agents therefore spread evenly without coordination, a new server gets its share immediately,
 * and losing a server moves only its own agents.
 */
export class ServerPool {
  /** The `extraDelay` for the size of this cluster, as of the last heartbeat. */
  extraDelayMs = 0
  readonly #options: ServerPoolOptions
  #known = new Map<string, PoolEntry>()
  #onFailure: () => void = () => undefined
  #monitor: ServerMonitor | undefined

  constructor(options: ServerPoolOptions) {
    this.#options = options
    this.#known = this.#rankAll(options.initial)
  }

  servers(): readonly ServerInfo[] {
    return [...this.#known.values()].map(({ info }) => info)
  }

  /**
   * Whether all servers are unresponsive. Requests that the agent can serve from its caches then do not wait for one.
   */
  get isDown(): boolean {
    return this.#monitor?.isDown === true
  }

  /**
   * Starts periodic checks that move requests away from a server that is unreachable or cut off from the majority.
   * `members` returns the number of agents in the datacenter.
   */
  monitor({ members, log }: { readonly members: () => number; readonly log: Logger }): { close(): void } {
    const { rpc, clock } = this.#options
    const interval = (): number => timingsOf(members()).checkMs
    this.#monitor = new ServerMonitor({ interval, log, rpc, clock, ranked: () => this.#ranked() })
    this.#monitor.start()
    return this.#monitor
  }

  /** Returns addresses in order of preference. */
  addresses(): readonly string[] {
    return this.#monitor?.addresses() ?? this.#ranked()
  }

  /** Recently failed servers come last. */
  #ranked(): readonly string[] {
    const now = this.#options.clock.monotonic()
    const penalty = ({ failedAt }: PoolEntry): number => (now - failedAt < failedPenaltyMs ? failedAt : -Infinity)
    return [...this.#known.values()]
      .sort((a, b) => compare(penalty(a), penalty(b)) || a.rank - b.rank)
      .map(({ address }) => address)
  }

  /** Replaces the list of servers. An empty list is ignored. */
  replace(servers: readonly ServerInfo[]): void {
    if (servers.length > 0) this.#set(this.#rankAll(servers))
  }

  add(servers: readonly ServerInfo[]): void {
    if (servers.length > 0) this.#set(new Map([...this.#known, ...this.#rankAll(servers)].slice(-maxServers)))
  }

  /** Records that a server was unreachable, which moves it to the end of the order for a while. */
  failed(address: string): void {
    for (const one of this.#known.values()) if (one.address === address) one.failedAt = this.#options.clock.monotonic()
    this.#monitor?.observe(address, false)
    this.#onFailure()
  }

  /** Sets the callback for when a server is unreachable or disconnects before responding. */
  onFailure(listener: () => void): void {
    this.#onFailure = listener
  }

  /** Records that a server responded, which restores its position in the order. */
  succeeded(address: string): void {
    for (const one of this.#known.values()) if (one.address === address) one.failedAt = -Infinity
    this.#monitor?.observe(address, true)
  }

  /**
   * Calls the first reachable server. Fails over only if the request was definitely not sent, or if `mayRetry` marks
   * it as idempotent.
   * @throws MusterError CLUSTER_NO_SERVERS, the last CLUSTER_UNREACHABLE, or the server's error
   */
  async call(
    method: string,
    body: unknown,
    {
      mayRetry = false,
      token = this.#options.token?.() ?? '',
      ...options
    }: RpcCallOptions & { readonly mayRetry?: boolean } = {},
  ): Promise<unknown> {
    let lastError: unknown = new MusterError('CLUSTER_NO_SERVERS', 'No known Consul servers', { status: 500 })
    for (const address of this.addresses()) {
      try {
        const response = await this.#options.rpc.call(address, method, body, { ...options, token })
        this.succeeded(address)
        return response
      } catch (error) {
        if (!isUnreachable(error)) throw error
        this.failed(address)
        lastError = error
        if (!mayRetry && !wasNotSent(error)) break
      }
    }
    throw lastError
  }

  #set(known: Map<string, PoolEntry>): void {
    for (const [id, one] of known) {
      const before = this.#known.get(id)
      if (before?.address === one.address) one.failedAt = before.failedAt
    }
    const text = (from: Map<string, PoolEntry>): string => JSON.stringify([...from.values()].map(({ info }) => info))
    const same = text(this.#known) === text(known)
    this.#known = known
    if (!same) this.#options.changed?.(this.servers())
  }

  #rankAll(servers: readonly ServerInfo[]): Map<string, PoolEntry> {
    const sorted = [...servers].slice(0, maxServers).sort((a, b) => compare(a.id, b.id))
    return new Map(
      sorted.map(info => [
        info.id,
        { info, address: lanAddress(info), rank: hash(`${this.#options.agentId} ${info.id}`), failedAt: -Infinity },
      ]),
    )
  }
}

const compare = <Value extends string | number>(a: Value, b: Value): number => (a < b ? -1 : a > b ? 1 : 0)

/** FNV-1a with a finalizer, so that similar strings get very different hashes. */
function hash(text: string): number {
  let value = 0x811c9dc5
  for (let i = 0; i < text.length; i++) value = Math.imul(value ^ text.charCodeAt(i), 0x01000193)
  value = Math.imul(value ^ (value >>> 16), 0x85ebca6b)
  value = Math.imul(value ^ (value >>> 13), 0xc2b2ae35)
  return (value ^ (value >>> 16)) >>> 0
}
