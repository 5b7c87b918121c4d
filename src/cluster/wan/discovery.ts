import type { Caller } from '../../model/acl/access.js'
import type { Coordinate } from '../../model/catalog/coordinate.js'
import { cloneRemedy } from '../../model/catalog/same-agent.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { cloneCodes } from '../clone-error.js'
import type { RpcCaller } from '../rpc/index.js'
import type { ServerInfo } from '../types.js'
import type { ServerStoreSync } from './server-store-sync.js'
import { pinnedWanAddress, wanAddress, wanName, type KnownServer, type KnownServers } from './known-servers.js'
import type { Pings } from './pings.js'
import { infoOf } from './routes.js'
import { isTrusted, UntrustedServerLog, wanAccess, resolveWanCaller } from './trust.js'
import type { WanOptions } from './types.js'
import { helloBodyLimit, methods, type WanHello } from './wan-messages.js'

interface WanDiscoveryDeps extends WanOptions {
  /** The in-memory list of WAN servers. */
  readonly known: KnownServers
  /** Persists the servers of other datacenters in this datacenter's store. */
  readonly storeSync: ServerStoreSync
  readonly pings: Pings
  /** Tries the `retry_join_wan` addresses again. Called when no known server of a datacenter responds. */
  readonly rejoin: () => void
  /** The ACL token sent to other datacenters. */
  readonly aclToken: () => string
  /** This server's network coordinate. */
  readonly coordinate: () => Coordinate
  /** Whether a server's datacenter name differs from this server's. */
  readonly isForeign: (server: ServerInfo) => boolean
  readonly isClone: () => boolean
  readonly isLeaving: () => boolean
}

/**
 * Discovers the servers of federated datacenters: handles their hello, ping and leave RPCs, and exchanges server lists
 * with them. In these messages, `self` is the sender.
 *
 * What a caller reports is applied only if it is trusted, meaning that its ACL token has acl or operator write
 * permission. An untrusted call only makes this server query the servers that it already knows, at their known
 * addresses. A secondary datacenter learns of changes in the primary that way, because the primary's servers usually
 * call with tokens that lack those permissions.
 */
export class WanDiscovery {
  readonly #deps: WanDiscoveryDeps
  readonly #untrustedLog: UntrustedServerLog
  /** Lowercase names of the datacenters whose server lists may have changed. */
  readonly #outdatedDatacenters = new Set<string>()

  /** Registers the RPC handlers. */
  constructor(deps: WanDiscoveryDeps) {
    const { clock, log, server } = deps
    this.#deps = deps
    this.#untrustedLog = new UntrustedServerLog(log, clock)
    methods.hello.handle(server, { ...wanAccess, bodyLimit: helloBodyLimit }, async (hello, caller) =>
      this.#handleHello(hello, await resolveWanCaller(caller)),
    )
    methods.ping.handle(server, wanAccess, ({ self }, caller) => this.#handlePing(self, caller))
    methods.leave.handle(server, wanAccess, async ({ self }, caller) =>
      this.#handleLeave(self, await resolveWanCaller(caller)),
    )
  }

  /** Exchanges server lists with these datacenters, and with those whose lists may have changed. */
  exchange(datacenters: readonly string[]): void {
    for (const name of datacenters) this.#outdatedDatacenters.add(name.toLowerCase())
    for (const name of this.#outdatedDatacenters) void this.#exchangeWith(name)
    this.#outdatedDatacenters.clear()
  }

  async #exchangeWith(datacenter: string): Promise<void> {
    const liveServers = this.#deps.known
      .inDatacenter(datacenter)
      .filter(({ status, misses }) => status === 'alive' && misses === 0)
    const target = liveServers[Math.floor(this.#deps.random() * liveServers.length)]
    if (target === undefined) {
      this.#deps.rejoin()
      return
    }
    try {
      await this.handshake(pinnedWanAddress(target.info))
    } catch (error) {
      this.#deps.log.debug('failed to exchange server lists with another datacenter', {
        server: wanName(target.info),
        error: errorMessage(error),
      })
    }
  }

  /** Exchanges lists of known servers with one address. The address is pinned, unless the operator gave it. */
  async handshake(address: string): Promise<void> {
    this.#assertNotClone()
    const { client, aclToken } = this.#deps
    const response = await methods.hello.call(client, address, this.#buildHello(), { token: aclToken() })
    this.#assertNoNameClash(response.self)
    this.applyFirstHandInfo(response.self)
    this.#applySecondHandInfo(response.servers)
  }

  #buildHello(): WanHello {
    const others = this.#deps.known
      .all()
      .filter(({ status }) => status !== 'left')
      .map(infoOf)
    return { self: this.#deps.self(), servers: others }
  }

  /** Responds with the known servers. An untrusted caller gets only those that its token may read. */
  #handleHello({ self: sender, servers }: WanHello, caller: Caller | undefined): WanHello {
    this.#assertNotClone()
    this.#assertNotLeaving()
    this.#assertNoNameClash(sender)
    const response = this.#buildHello()
    if (isTrusted(caller)) {
      this.applyFirstHandInfo(sender)
      this.#applySecondHandInfo(servers)
      return response
    }
    this.#scheduleVerification(sender)
    if (!this.#deps.known.inDatacenter(sender.datacenter).some(({ status }) => status === 'alive'))
      this.#untrustedLog.warn(sender)
    const canRead = ({ name }: ServerInfo): boolean => caller?.authorizer.allows('node', 'read', name) === true
    return { ...response, servers: response.servers.filter(canRead) }
  }

  /**
   * Responds without waiting for the caller's ACL token to be resolved, which can take long without a leader or without
   * the primary datacenter. If the ping timed out, the caller would mark this server as failed and stop using it.
   */
  #handlePing(sender: ServerInfo, caller: RpcCaller) {
    this.#assertNotClone()
    this.#assertNotLeaving()
    resolveWanCaller(caller)
      .then(resolved => {
        const known = this.#deps.known.get(sender.id)
        // The sender's leave may have overtaken this ping, so only a response shows that it is back.
        const mayBeLate = known?.status === 'left' && wanAddress(known.info) === wanAddress(sender)
        if (isTrusted(resolved) && !mayBeLate) this.applyFirstHandInfo(sender)
        else this.#scheduleVerification(sender)
      })
      .catch((error: unknown) => {
        this.#deps.log.error('failed to handle a WAN ping', { error: errorMessage(error) })
      })
    return { self: this.#deps.self(), coordinate: this.#deps.coordinate() }
  }

  async #handleLeave(sender: ServerInfo, caller: Caller | undefined): Promise<void> {
    const known = this.#deps.known.get(sender.id)
    if (known === undefined || known.status === 'left') return
    if (isTrusted(caller)) this.markLeft(known)
    // Verify an untrusted notice by ping: a leaving server responds with CLUSTER_LEAVING, which marks it as left.
    // Ping twice, because the first call may only join a ping that was sent before the server started leaving.
    else for (let i = 0; i < 2 && known.status === 'alive'; i++) await this.#deps.pings.pingNow(known)
  }

  markLeft(server: KnownServer): void {
    const { storeSync, known, clock, log } = this.#deps
    known.setStatus(server, 'left', clock.monotonic())
    storeSync.drop(server.info)
    log.info('WAN server left', { server: wanName(server.info) })
  }

  /**
   * Handles an untrusted caller's claim to be a live server: schedules a ping to its known address and a list exchange
   * with its datacenter, where those are known. Never contacts the address in the claim.
   */
  #scheduleVerification(claimed: ServerInfo): void {
    const { isForeign, known, pings } = this.#deps
    const server = known.get(claimed.id)
    if (server?.status === 'alive') return
    if (server !== undefined) pings.pingSoon(server)
    if (isForeign(claimed) && known.inDatacenter(claimed.datacenter).length > 0)
      this.#outdatedDatacenters.add(claimed.datacenter.toLowerCase())
  }

  #assertNotClone(): void {
    if (!this.#deps.isClone()) return
    throw new MusterError(cloneCodes.sameName, `server '${this.#deps.self().name}' is a clone`, {
      status: 409,
      hint: cloneRemedy,
    })
  }

  #assertNotLeaving(): void {
    if (this.#deps.isLeaving()) throw new MusterError('CLUSTER_LEAVING', 'this server is leaving', { status: 503 })
  }

  /**
   * @throws MusterError CLUSTER_WRONG_DATACENTER if `other` uses this datacenter's name but is not one of its servers
   */
  #assertNoNameClash(other: ServerInfo): void {
    if (this.#deps.isForeign(other) || this.#isLocal(other.id)) return
    throw new MusterError(
      'CLUSTER_WRONG_DATACENTER',
      `server '${other.name}' belongs to a different datacenter that is also named '${other.datacenter}'`,
      {
        status: 400,
        hint: 'servers of one datacenter join each other without -wan; two datacenters need two names',
      },
    )
  }

  #isLocal(id: string): boolean {
    return id === this.#deps.self().id || this.#deps.lanServers().some(one => one.id === id)
  }

  /** Adds or updates another server from its own description of itself, which overrides second-hand reports. */
  applyFirstHandInfo(info: ServerInfo): void {
    const { clock, log, self } = this.#deps
    if (info.id === self().id || this.#deps.isLeaving() || info.ports.wan <= 0) return
    if (!this.#deps.isForeign(info) && !this.#isLocal(info.id)) return
    const result = this.#deps.known.applyUpdate(info, 'first-hand', clock.monotonic())
    if (result === 'rejected') log.warn('ignoring a WAN server: too many servers', { server: wanName(info) })
    if (result === 'new' || result === 'changed') {
      log.info(result === 'new' ? 'WAN server joined' : 'WAN server recovered or moved', {
        server: wanName(info),
        address: wanAddress(info),
      })
      this.#deps.storeSync.persist(info)
    }
  }

  /** Applies another server's list of servers. Skips those of this datacenter, which come from the LAN member list. */
  #applySecondHandInfo(servers: readonly ServerInfo[]): void {
    const now = this.#deps.clock.monotonic()
    for (const info of servers) {
      if (info.ports.wan <= 0 || !this.#deps.isForeign(info)) continue
      const result = this.#deps.known.applyUpdate(info, 'second-hand', now)
      if (result === 'new' || result === 'changed') this.#deps.storeSync.persist(info)
    }
  }
}
