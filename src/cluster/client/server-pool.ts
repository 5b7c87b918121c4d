import type { Clock } from '../../lib/async/clock.js'
import { errorCode, MusterError } from '../../lib/errors.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { compareText } from '../../lib/text/text-order.js'
import { isTimeout, isUnreachable, unreachable, wasNotSent, type RpcCallOptions, type RpcClient } from '../rpc/index.js'
import { memberMethods } from '../membership/membership-messages.js'
import { lanAddress } from '../addresses.js'
import { ServerSelector } from '../server-selector.js'
import { timings, type Timings } from '../timings.js'
import type { ServerInfo } from '../types.js'
import { ClusterChange } from './cluster-change.js'
import { moved, OpenPolls } from './open-polls.js'

/** Far above any real cluster. Prevents an untrusted response from growing the pool. */
const maxServers = 64

export interface ServerPoolOptions {
  /** This agent's node ID, which determines its preferred server. */
  readonly agentId: string
  readonly initial: readonly ServerInfo[]
  /** The lease that a server last granted, in ms, which tells how large the cluster is. */
  readonly leaseMs?: number | undefined
  /** The ID of the cluster that the initial servers belong to. */
  readonly clusterId?: string | undefined
  readonly rpc: RpcClient
  /** Returns the agent token, or '' if there is none. Used for RPCs that specify no token. */
  readonly token?: () => string
  readonly clock: Clock
  /** Returns a number in [0, 1). */
  readonly random: () => number
  readonly log: Logger
  /** Called when the servers, the lease or the cluster ID change, so that they can be persisted. */
  readonly changed?: (servers: readonly ServerInfo[], leaseMs: number, clusterId: string | undefined) => void
}

/**
 * The datacenter's servers as known to a client agent. Each agent ranks them by a hash of its ID and theirs (rendezvous
 * hashing). Agents therefore spread evenly without coordination, and adding or losing a server moves only its own
 * agents.
 */
export class ServerPool {
  readonly selector: ServerSelector
  readonly clusterChange: ClusterChange
  readonly #options: ServerPoolOptions
  readonly #polls = new OpenPolls()
  #clusterId: string | undefined
  /** Sorted by ID. */
  #servers: readonly ServerInfo[] = []
  #ranked: readonly string[] = []
  #onDisconnect: () => void = () => undefined

  constructor(options: ServerPoolOptions) {
    const { initial, leaseMs, rpc, clock, random, log } = options
    this.#options = options
    this.selector = new ServerSelector({ ranked: () => this.#ranked, rpc, clock, random, log })
    this.clusterChange = new ClusterChange(clock)
    this.#clusterId = options.clusterId
    this.#set(initial)
    if (leaseMs !== undefined) rpc.timings = timings(leaseMs)
  }

  servers(): readonly ServerInfo[] {
    return this.#servers
  }

  /** The cluster ID of the server that last accepted a heartbeat. Undefined if that server has none. */
  get clusterId(): string | undefined {
    return this.#clusterId
  }

  get timings(): Timings {
    return this.#options.rpc.timings
  }

  get isEmpty(): boolean {
    return this.#ranked.length === 0
  }

  /** See {@link ServerSelector.isDown}. */
  get isDown(): boolean {
    return this.selector.isDown
  }

  /** Whether the selected server has reported that its responses will take a while. */
  get expectsDelay(): boolean {
    const [selected = ''] = this.selector.addresses()
    const { isInContact, isBusy, hasQuorum } = this.#options.rpc.health(selected)
    return isInContact && (isBusy || !hasQuorum)
  }

  /** Applies a heartbeat's response. An empty list of servers is ignored. */
  replace(servers: readonly ServerInfo[], leaseMs: number): void {
    const { rpc } = this.#options
    const isNewLease = leaseMs !== rpc.timings.leaseMs
    if (isNewLease) rpc.timings = timings(leaseMs)
    if ((servers.length > 0 && this.#set(servers)) || isNewLease) this.#persist()
  }

  add(servers: readonly ServerInfo[]): void {
    if (!this.#set([...this.#servers, ...servers])) return
    this.#persist()
    this.selector.checkNow()
  }

  /** Replaces the servers with those of another cluster, and ends all requests to the previous ones. */
  moveTo(clusterId: string, servers: readonly ServerInfo[]): void {
    const { rpc, log } = this.#options
    const previous = this.#ranked
    const from = this.#clusterId
    log.warn('moving to another cluster', { from, to: clusterId })
    this.#clusterId = clusterId
    this.#set(servers)
    this.#persist()
    this.clusterChange.start(clusterId, this.timings.leaseMs, from)
    for (const address of previous) rpc.interrupt(address, true)
    this.selector.checkNow()
  }

  /** See {@link RpcClient.reconnect}. */
  reconnect(): void {
    this.#options.rpc.reconnect()
  }

  /** Sets the callback for when a connection to a server fails or is given up. */
  onDisconnect(listener: () => void): void {
    this.#onDisconnect = listener
  }

  /**
   * Wraps a client for any agent, so that background work does not connect to a server that is slow or unreachable. An
   * address is still called if it failed only because a client agent or an agent of another cluster responded there.
   * Calls to a server share this pool's connection to that server.
   */
  sparing(rpc: Pick<RpcClient, 'call'>): Pick<RpcClient, 'call'> {
    return {
      call: (address, ...rest) => {
        const { isInContact, isBusy, failure } = this.#options.rpc.health(address)
        const isUp = ['PEER_CLIENT', 'CLUSTER_OTHER'].includes(errorCode(failure) ?? '')
        if (isInContact && !isBusy && this.#ranked.includes(address)) return this.#options.rpc.call(address, ...rest)
        if ((isInContact && !isBusy) || isUp) return rpc.call(address, ...rest)
        return Promise.reject(unreachable(address, false, failure ?? new Error('the server is slow')))
      },
    }
  }

  /**
   * Calls the selected server. Fails over only if the request was definitely not sent, or if `mayRetry` marks it as
   * idempotent. After a timeout it tries only responsive servers, and none if the server was merely busy.
   * @throws MusterError CLUSTER_NO_SERVERS, the last CLUSTER_UNREACHABLE, or the server's error
   */
  async call(method: string, body: unknown, options: RpcCallOptions = {}): Promise<unknown> {
    const { rpc } = this.#options
    const tried: string[] = []
    let lastError: Error | undefined
    const next = (): string | undefined =>
      this.selector
        .addresses(options.mayDefer)
        .find(one => !tried.includes(one) && (!isTimeout(lastError) || rpc.health(one).state === 'responsive'))
    for (;;) {
      if (next() === undefined && !isTimeout(lastError)) await this.selector.recheck(tried)
      const address = next()
      if (address === undefined) throw lastError ?? this.#unavailableError()
      try {
        const response = await this.#callServer(address, method, body, options)
        if (response !== moved) return response
        tried.length = 0
      } catch (error) {
        if (!isUnreachable(error)) throw error
        this.selector.failed()
        const { isInContact, isBusy } = rpc.health(address)
        if (!isTimeout(error)) this.#onDisconnect()
        if ((options.mayRetry !== true && !wasNotSent(error)) || (isTimeout(error) && isInContact && isBusy))
          throw error
        lastError = error
        tried.push(address)
      }
    }
  }

  /**
   * Like {@link call}, for an idempotent request that no loop repeats. A server that has just been cut off still counts
   * as current, so the request is repeated for as long as the selector may need to replace that server.
   */
  async callAcrossFailover(method: string, body: unknown, timeout: number): Promise<unknown> {
    const { rpc, clock } = this.#options
    const replacedBy = clock.monotonic() + this.timings.failoverMs
    for (;;) {
      const isLastAttempt = clock.monotonic() >= replacedBy
      try {
        return await this.call(method, body, { timeout, mayRetry: true })
      } catch (error) {
        const isRejected = error instanceof MusterError && error.status < 500
        const checked = isLastAttempt || isRejected || this.isDown ? undefined : this.selector.recheck()
        if (checked === undefined) throw error
        await checked
        if (!this.#ranked.some(address => rpc.health(address).state === 'responsive')) throw error
      }
    }
  }

  /** Resolves to `moved` if the call is a poll that must be repeated on the selected server. */
  #callServer(address: string, method: string, body: unknown, callerOptions: RpcCallOptions): Promise<unknown> {
    const { rpc, token = () => '' } = this.#options
    const options = { token: token(), ...callerOptions }
    if (method === memberMethods.heartbeat.name) return this.#sendHeartbeat(address, body, options)
    if (options.isContinuous !== true) return rpc.call(address, method, body, options)
    return this.#polls.run(address, options.signal, signal => rpc.call(address, method, body, { ...options, signal }))
  }

  async #sendHeartbeat(address: string, body: unknown, options: RpcCallOptions): Promise<unknown> {
    const { rpc } = this.#options
    const response = await rpc.call(address, memberMethods.heartbeat.name, body, {
      onClusterId: this.#setClusterId,
      ...options,
    })
    // In a small cluster, a closed poll does not shorten the lease.
    if (this.timings.isLargeCluster && address === this.selector.addresses()[0]) this.#polls.moveTo(address)
    return response
  }

  readonly #setClusterId = (id: string | undefined): void => {
    if (id === this.#clusterId) return
    this.#clusterId = id
    this.#persist()
  }

  #persist(): void {
    this.#options.changed?.(this.#servers, this.timings.leaseMs, this.#clusterId)
  }

  #unavailableError(): MusterError {
    const [address] = this.#ranked
    return address === undefined
      ? new MusterError('CLUSTER_NO_SERVERS', 'No known Consul servers', { status: 500 })
      : unreachable(address, false, this.#options.rpc.health(address).failure)
  }

  /** Returns whether the servers have changed. Of two entries with the same ID, the later one applies. */
  #set(servers: readonly ServerInfo[]): boolean {
    const unique = [...new Map(servers.map(info => [info.id, info])).values()].slice(-maxServers)
    const sorted = unique.sort((a, b) => compareText(a.id, b.id))
    if (JSON.stringify(sorted) === JSON.stringify(this.#servers)) return false
    const rank = ({ id }: ServerInfo): number => hash(`${this.#options.agentId} ${id}`)
    this.#servers = sorted
    this.#ranked = [...new Set(sorted.toSorted((a, b) => rank(a) - rank(b)).map(lanAddress))]
    return true
  }
}

/** FNV-1a with a finalizer, so that similar strings get very different hashes. */
function hash(text: string): number {
  let value = 0x811c9dc5
  for (let i = 0; i < text.length; i++) value = Math.imul(value ^ text.charCodeAt(i), 0x01000193)
  value = Math.imul(value ^ (value >>> 16), 0x85ebca6b)
  value = Math.imul(value ^ (value >>> 13), 0xc2b2ae35)
  return (value ^ (value >>> 16)) >>> 0
}
