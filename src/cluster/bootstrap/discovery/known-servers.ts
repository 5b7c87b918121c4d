import { cloneRemedy } from '../../../model/catalog/same-agent.js'
import type { Clock } from '../../../lib/async/clock.js'
import { MusterError } from '../../../lib/errors.js'
import type { Logger } from '../../../lib/telemetry/index.js'
import type { RpcCallOptions, RpcClient } from '../../rpc/index.js'
import type { AgentInfo, ServerInfo } from '../../types.js'
import { lanAddress } from '../../addresses.js'
import type { ReachableServer } from './bootstrap-votes.js'
import { methods, maxServers, type CatalogSummary, type Hello, type HelloResponse } from '../../server-messages.js'
import { wrongDatacenter } from '../../agent-info.js'

/**
 * What a server reports about itself in a handshake (the `join/hello` RPC): its cluster ID if it has one, its
 * `bootstrap_expect`, and the catalog, if any, that it built as a single server and could import into a cluster.
 */
export interface HandshakeInfo {
  readonly cluster: string | undefined
  readonly expect: number
  readonly hasCatalog: boolean
  readonly catalog: CatalogSummary
  /** The version of etcd that it is trying to start. */
  readonly pendingEtcd?: string | undefined
}

export interface KnownLanServersOptions {
  readonly self: ServerInfo
  readonly rpc: Pick<RpcClient, 'call'>
  /** An RPC client that can also reach client agents. */
  readonly agentRpc: Pick<RpcClient, 'call'>
  readonly clock: Clock
  readonly log: Logger
  readonly handshakeInfo: () => HandshakeInfo
  /** The ID of the cluster that this server left or was removed from, until it is in one again. */
  readonly previousCluster?: () => string | undefined
  /** Reports a known server's address that now belongs to the cluster with this ID. */
  readonly onOtherCluster?: ((address: string, id: string) => void) | undefined
  /** Called when the set of known servers or one of their addresses changes. */
  readonly onChange: () => void
}

/**
 * A server counts as `reachable` for this long after the last contact, and is dropped after `forget` without contact.
 * Reports about a dropped server are ignored for `ignoreForgotten`. `hello` and `join` are handshake timeouts.
 */
const timingMs = { hello: 2000, join: 5000, reachable: 5000, forget: 3_600_000, ignoreForgotten: 120_000 }
/** Maximum number of alternative addresses to try if a server does not respond at its current one. */
const maxAddresses = 4

interface KnownServerEntry {
  info: ServerInfo
  /** Other reported addresses, tried in turn while the current one does not respond. */
  otherAddresses: ServerInfo[]
  expect: number
  hasCatalog: boolean
  catalog: CatalogSummary | undefined
  cluster: string | undefined
  /** Time of the last contact in monotonic milliseconds, or undefined if there was none since startup. */
  lastContactAt: number | undefined
  /** Whether it responded to the last handshake. */
  responding: boolean
  readonly knownSince: number
}

/**
 * Tracks the known servers in the datacenter through periodic handshakes. Servers are identified by node ID. A server's
 * address is the one it last responded from or, until it responds, the one that others report.
 */
export class KnownLanServers {
  readonly #options: KnownLanServersOptions
  readonly #entries = new Map<string, KnownServerEntry>()
  /** When each server was forgotten. */
  readonly #forgotten = new Map<string, number>()

  constructor(options: KnownLanServersOptions, known: readonly ServerInfo[]) {
    this.#options = options
    for (const info of known) if (info.id !== options.self.id) this.#entries.set(info.id, this.#newEntry(info))
  }

  /** Returns all known servers, this one first. */
  list(): readonly ServerInfo[] {
    return [this.#options.self, ...this.others()]
  }

  others(): readonly ServerInfo[] {
    return [...this.#entries.values()].map(({ info }) => info)
  }

  get(id: string): ServerInfo | undefined {
    return id === this.#options.self.id ? this.#options.self : this.#entries.get(id)?.info
  }

  /** Whether there was recent contact with the server, in either direction. */
  isReachable(id: string): boolean {
    if (id === this.#options.self.id) return true
    const lastContactAt = this.#entries.get(id)?.lastContactAt
    return lastContactAt !== undefined && this.#options.clock.monotonic() - lastContactAt < timingMs.reachable
  }

  /**
   * Returns the milliseconds since the last contact, or since the server became known if there was none. Returns
   * undefined for an unknown server.
   */
  msSinceContact(id: string): number | undefined {
    if (id === this.#options.self.id) return 0
    const entry = this.#entries.get(id)
    return entry === undefined ? undefined : this.#options.clock.monotonic() - (entry.lastContactAt ?? entry.knownSince)
  }

  /** Returns the servers that responded to the last handshake. */
  responding(): readonly (ReachableServer & { readonly info: ServerInfo })[] {
    return [...this.#entries.values()]
      .filter(({ responding }) => responding)
      .map(({ info, expect, hasCatalog, catalog, cluster }) => ({
        id: info.id,
        info,
        expect,
        hasCatalog,
        ...(catalog !== undefined && { catalog }),
        ...(cluster !== undefined && { cluster }),
      }))
  }

  /**
   * Forgets a server until it makes contact itself. Reports about it are ignored for a while, because other servers
   * forget it at different times.
   */
  forget(id: string): void {
    const now = this.#options.clock.monotonic()
    for (const [forgottenId, at] of this.#forgotten)
      if (now - at > timingMs.ignoreForgotten) this.#forgotten.delete(forgottenId)
    if (this.#forgotten.size < maxServers) this.#forgotten.set(id, now)
    if (this.#entries.delete(id)) this.#options.onChange()
  }

  /**
   * Handles `join/hello`. Every caller receives the server list, but what it reports is recorded only if `isTrusted`:
   * once a cluster exists, that holds only for the cluster's servers.
   * @throws MusterError CLUSTER_WRONG_DATACENTER, CLUSTER_ID_CONFLICT, CLUSTER_DIFFERENT
   */
  readonly handleHello = ({ from, cluster, known }: Hello, isTrusted: boolean): HelloResponse => {
    const { self, handshakeInfo } = this.#options
    const own = handshakeInfo()
    if (from !== undefined) {
      this.#assertCompatible(from, cluster)
      if (isTrusted) {
        if (from.server && from.id !== self.id) this.#upsert({ ...from, server: true }, true)
        for (const info of known) this.#learnFromOthers(info)
      }
    }
    return {
      self,
      datacenter: self.datacenter,
      cluster: own.cluster,
      expect: own.expect,
      hasCatalog: own.hasCatalog,
      catalog: own.catalog,
      pendingEtcd: own.pendingEtcd,
      servers: this.list().slice(0, maxServers),
    }
  }

  /** Adds a server that is allowed to join. */
  add(server: ServerInfo): void {
    if (server.id !== this.#options.self.id) this.#upsert(server, true)
  }

  /**
   * Handshakes with the server at an address. Rejects if the RPC fails or the two are incompatible.
   * @param movedId a server that may have moved here, because no earlier address of it has responded
   */
  async hello(address: string, signal: AbortSignal, timeout = timingMs.hello, movedId = ''): Promise<HelloResponse> {
    const { self, rpc, clock } = this.#options
    const sentAt = clock.monotonic()
    const response = await this.#sendHello(rpc, address, { signal, timeout })
    // A server's notice that it has left uses another connection, and can overtake its response.
    const isOutdated = (this.#forgotten.get(response.self.id) ?? -Infinity) >= sentAt
    if (!response.self.server || response.self.id === self.id || isOutdated) return response
    const info = { ...response.self, server: true as const }
    if (info.id !== movedId && this.#mayBeClone(info)) this.#upsert(info, true)
    else this.#recordResponse(info, response)
    return response
  }

  /**
   * Whether a server with this ID still responds at another address. A clone must not displace it. If that server has
   * only moved, the next handshakes find it.
   */
  #mayBeClone(info: AgentInfo): boolean {
    const known = this.#entries.get(info.id)
    return known?.responding === true && lanAddress(known.info) !== lanAddress(info)
  }

  /**
   * Handshakes with any agent. If it claims to be a server, repeats the handshake so that it must authenticate as one.
   * It waits longer than the periodic handshakes, because `muster join` tries only once.
   */
  async joinThrough(address: string, signal: AbortSignal): Promise<void> {
    const options = { signal, timeout: timingMs.join, anyCluster: true }
    const { self } = await this.#sendHello(this.#options.agentRpc, address, options)
    if (self.server && !this.#mayBeClone(self)) await this.hello(address, signal, timingMs.join)
  }

  async #sendHello(rpc: Pick<RpcClient, 'call'>, address: string, options: RpcCallOptions): Promise<HelloResponse> {
    const { self, handshakeInfo } = this.#options
    const { cluster } = handshakeInfo()
    const hello: Hello = {
      from: self,
      ...(cluster !== undefined && { cluster }),
      known: this.others().slice(0, maxServers),
      ...(options.anyCluster === true && { isRequested: true }),
    }
    const response = await methods.hello.call(rpc, address, hello, options)
    this.#assertCompatible(response.self, response.cluster)
    for (const info of response.servers) this.#learnFromOthers(info)
    return response
  }

  /** Handshakes with every known server once. */
  async handshakeAll(signal: AbortSignal): Promise<void> {
    await Promise.all([...this.#entries.values()].map(entry => this.#handshake(entry, signal)))
    const now = this.#options.clock.monotonic()
    for (const [id, entry] of this.#entries) {
      if (now - (entry.lastContactAt ?? entry.knownSince) > timingMs.forget) this.forget(id)
    }
  }

  async #handshake(entry: KnownServerEntry, signal: AbortSignal): Promise<void> {
    const { id } = entry.info
    const candidates = [entry.info, ...entry.otherAddresses]
    for (const candidate of candidates) {
      try {
        if (!entry.responding && (await this.#isReused(candidate, signal))) continue
        const { self } = await this.hello(lanAddress(candidate), signal, timingMs.hello, id)
        if (self.id === id) return
        this.#options.log.debug('a different server responded at the address of a known server', {
          known: entry.info.name,
          answers: self.name,
          address: lanAddress(candidate),
        })
        // The responding server has replaced the previous one at this address, so forget the previous one.
        if (candidates.length === 1 && self.server) {
          this.forget(id)
          return
        }
      } catch (error) {
        if (signal.aborted) return
        if (error instanceof MusterError && error.code === 'CLUSTER_DIFFERENT') {
          this.#forgetForeignServer(entry, error)
          return
        }
      }
    }
    entry.responding = false
  }

  /**
   * Whether a known server's address now belongs to an agent outside this server's cluster, or, if this server has no
   * cluster now, outside its previous cluster. The handshake is anonymous, because that agent would otherwise learn of
   * this server and contact it.
   */
  async #isReused(known: ServerInfo, signal: AbortSignal): Promise<boolean> {
    const { rpc, handshakeInfo, previousCluster, onOtherCluster } = this.#options
    const own = handshakeInfo().cluster ?? previousCluster?.()
    if (own === undefined) return false
    const address = lanAddress(known)
    const response = await methods.hello.call(rpc, address, { known: [] }, { signal, timeout: timingMs.hello })
    const { self, cluster = own } = response
    if (self.id === known.id) return false
    if (cluster !== own) onOtherCluster?.(address, cluster)
    // While this server has no cluster, an address that now has a client agent also counts as reused. This server would
    // otherwise join whichever cluster that agent names.
    return cluster !== own || (!self.server && handshakeInfo().cluster === undefined)
  }

  #forgetForeignServer(entry: KnownServerEntry, error: MusterError): void {
    this.#options.log.warn('a known server belongs to another cluster; forgetting it', {
      server: entry.info.name,
      reason: error.message,
    })
    this.forget(entry.info.id)
  }

  /** @throws MusterError if the other agent's datacenter, node ID or cluster conflicts with this one's */
  #assertCompatible(other: AgentInfo, cluster: string | undefined): void {
    const { self, handshakeInfo } = this.#options
    if (other.datacenter !== self.datacenter)
      throw wrongDatacenter(other, {
        hint: `this agent is in datacenter '${self.datacenter}'; use -wan to join servers in other datacenters`,
      })
    if (other.id === self.id && (other.name !== self.name || lanAddress(other) !== lanAddress(self))) {
      throw new MusterError(
        'CLUSTER_ID_CONFLICT',
        `Member '${other.name}' has conflicting node ID '${other.id}' with this agent's ID`,
        {
          hint: `each agent needs a unique node ID: ${cloneRemedy}`,
        },
      )
    }
    const own = handshakeInfo().cluster
    if (own !== undefined && cluster !== undefined && own !== cluster) {
      throw new MusterError(
        'CLUSTER_DIFFERENT',
        `Member '${other.name}' is part of cluster ${cluster}, '${self.name}' of cluster ${own}: two clusters cannot become one`,
        {
          hint: 'one of them must leave its cluster first, with `muster leave`. If it is the last server of that cluster, save a snapshot first, because its data is not merged; then move etcd/ out of its data directory, and start it with -retry-join',
        },
      )
    }
  }

  /** Records a server's response, which overrides what others reported about it. */
  #recordResponse(info: ServerInfo, { expect, hasCatalog, catalog, cluster }: HelloResponse): void {
    const entry = this.#upsert(info)
    if (entry === undefined) return
    const hasChanged = !sameServer(entry.info, info)
    if (expect !== 0 && entry.expect !== expect) this.#warnIfExpectDiffers(info, expect)
    Object.assign(entry, {
      info,
      otherAddresses: [],
      expect,
      hasCatalog,
      catalog,
      cluster,
      lastContactAt: this.#options.clock.monotonic(),
      responding: true,
    } satisfies Partial<KnownServerEntry>)
    if (hasChanged) this.#options.onChange()
  }

  #warnIfExpectDiffers(info: ServerInfo, expect: number): void {
    const own = this.#options.handshakeInfo().expect
    if (own !== 0 && own !== expect)
      this.#options.log.warn('servers disagree on bootstrap_expect', { server: info.name, its: expect, own })
  }

  /** Records a server reported by another one. */
  #learnFromOthers(info: ServerInfo): void {
    const { self, clock } = this.#options
    if (info.id === self.id || info.datacenter !== self.datacenter) return
    if (clock.monotonic() - (this.#forgotten.get(info.id) ?? -Infinity) > timingMs.ignoreForgotten) this.#upsert(info)
  }

  #newEntry(info: ServerInfo): KnownServerEntry {
    return {
      info,
      otherAddresses: [],
      expect: 0,
      hasCatalog: false,
      catalog: undefined,
      cluster: undefined,
      lastContactAt: undefined,
      responding: false,
      knownSince: this.#options.clock.monotonic(),
    }
  }

  /**
   * Adds a server, or notes a new address of a known one for the next handshakes to try. `isDirectContact` means that
   * the server itself sent `info`. Returns undefined if the list is full.
   */
  #upsert(info: ServerInfo, isDirectContact = false): KnownServerEntry | undefined {
    const known = this.#entries.get(info.id)
    if (known === undefined) {
      if (this.#entries.size >= maxServers - 1) return undefined
      const entry = this.#newEntry(info)
      this.#entries.set(info.id, entry)
      this.#options.onChange()
      return entry
    }
    if (isDirectContact) known.lastContactAt = this.#options.clock.monotonic()
    const addresses = [known.info, ...known.otherAddresses]
    if (!addresses.some(one => lanAddress(one) === lanAddress(info)) && (isDirectContact || !known.responding))
      known.otherAddresses = [info, ...known.otherAddresses].slice(0, maxAddresses)
    return known
  }
}

const sameServer = (one: ServerInfo, other: ServerInfo): boolean =>
  one.name === other.name
  && lanAddress(one) === lanAddress(other)
  && one.ports.raft === other.ports.raft
  && one.ports.wan === other.ports.wan
  && one.build === other.build
