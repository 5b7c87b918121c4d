import type { Caller } from '../../model/acl/access.js'
import type { Coordinate } from '../../model/catalog/coordinate.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import type { RpcCaller } from '../rpc/index.js'
import type { ServerInfo } from '../types.js'
import type { DirectorySync } from './directory-sync.js'
import { wanAddress, wanName, type KnownServer, type KnownServers } from './known-servers.js'
import type { Pings } from './pings.js'
import { infoOf } from './routes.js'
import { isTrusted, UntrustedServerLog, wanAccess, resolveWanCaller } from './trust.js'
import type { WanOptions } from './types.js'
import { helloLimit, methods, readSelf, readWanHello, type WanHello, type WanPong } from './wan-messages.js'

interface WanDiscoveryDeps {
  readonly options: Pick<WanOptions, 'self' | 'lanServers' | 'server' | 'client' | 'clock' | 'random' | 'log'>
  readonly known: KnownServers
  readonly directory: DirectorySync
  readonly pings: Pings
  /** Called when no known server of a datacenter responds. */
  readonly rejoin: () => void
  readonly token: () => string
  readonly coordinate: () => Coordinate
  readonly isForeign: (server: ServerInfo) => boolean
  readonly isLeaving: () => boolean
}

/**
 * Learns about WAN servers from their calls and by exchanging server lists with them. A call without a trusted token
 * changes nothing by itself, but is checked with the servers that are already known. That is how a secondary datacenter
 * keeps up with the primary, whose servers have only node identities.
 */
export class WanDiscovery {
  readonly #deps: WanDiscoveryDeps
  readonly #untrusted: UntrustedServerLog
  /** Lowercase names of the datacenters whose server lists may have changed. */
  readonly #outdated = new Set<string>()

  /** Registers the RPC handlers. */
  constructor(deps: WanDiscoveryDeps) {
    const { clock, log, server } = deps.options
    this.#deps = deps
    this.#untrusted = new UntrustedServerLog(log, clock)
    server.handle(methods.hello, { ...wanAccess, bodyLimit: helloLimit }, async (body, caller) =>
      this.#handleHello(body, await resolveWanCaller(caller)),
    )
    server.handle(methods.ping, wanAccess, (body, caller) => Promise.resolve(this.#handlePing(body, caller)))
    server.handle(methods.leave, wanAccess, async (body, caller) =>
      this.#handleLeave(body, await resolveWanCaller(caller)),
    )
  }

  /** Exchanges server lists with these datacenters, and with those whose lists may have changed. */
  exchange(datacenters: readonly string[]): void {
    for (const name of datacenters) this.#outdated.add(name.toLowerCase())
    for (const name of this.#outdated) void this.#exchangeWith(name)
    this.#outdated.clear()
  }

  async #exchangeWith(datacenter: string): Promise<void> {
    const liveServers = this.#deps.known
      .of(datacenter)
      .filter(({ status, misses }) => status === 'alive' && misses === 0)
    const one = liveServers[Math.floor(this.#deps.options.random() * liveServers.length)]
    if (one === undefined) {
      this.#deps.rejoin()
      return
    }
    try {
      await this.handshake(wanAddress(one.info))
    } catch (error) {
      this.#deps.options.log.debug('failed to exchange server lists with another datacenter', {
        server: wanName(one.info),
        error: errorMessage(error),
      })
    }
  }

  /** Exchanges lists of known servers with one address. */
  async handshake(address: string): Promise<void> {
    const response = readWanHello(
      await this.#deps.options.client.call(address, methods.hello, this.#hello(), { token: this.#deps.token() }),
    )
    this.#assertNoNameClash(response.self)
    this.learnFromSelf(response.self)
    this.#learnFromPeer(response.servers)
  }

  #hello(): WanHello {
    const others = this.#deps.known
      .all()
      .filter(({ status }) => status !== 'left')
      .map(infoOf)
    return { self: this.#deps.options.self(), servers: others }
  }

  #handleHello(body: unknown, caller: Caller | undefined): WanHello {
    const { self, servers } = readWanHello(body)
    this.#assertListening()
    this.#assertNoNameClash(self)
    const response = this.#hello()
    if (isTrusted(caller)) {
      this.learnFromSelf(self)
      this.#learnFromPeer(servers)
      return response
    }
    this.#verify(self)
    if (!this.#deps.known.of(self.datacenter).some(({ status }) => status === 'alive')) this.#untrusted.warn(self)
    const canRead = ({ name }: ServerInfo): boolean => caller?.authorizer.allows('node', 'read', name) === true
    return { ...response, servers: response.servers.filter(canRead) }
  }

  /**
   * Responds before the token is resolved, which can take long without a leader or without the primary datacenter. The
   * caller would list this server as failed, and send it no requests.
   */
  #handlePing(body: unknown, caller: RpcCaller): WanPong {
    this.#assertListening()
    const self = readSelf(body)
    resolveWanCaller(caller)
      .then(resolved => {
        if (isTrusted(resolved)) this.learnFromSelf(self)
        else this.#verify(self)
      })
      .catch((error: unknown) => {
        this.#deps.options.log.error('failed to handle a WAN ping', { error: errorMessage(error) })
      })
    return { self: this.#deps.options.self(), coordinate: this.#deps.coordinate() }
  }

  async #handleLeave(body: unknown, caller: Caller | undefined): Promise<void> {
    const known = this.#deps.known.get(readSelf(body).id)
    if (known === undefined || known.status === 'left') return
    if (isTrusted(caller)) this.markLeft(known)
    // A server that is leaving confirms it in its response. The first ping may have been in flight already.
    else for (let i = 0; i < 2 && known.status === 'alive'; i++) await this.#deps.pings.pingNow(known)
  }

  markLeft(server: KnownServer): void {
    const { directory, known, options } = this.#deps
    known.mark(server, 'left', options.clock.monotonic())
    directory.drop(server.info)
    options.log.info('WAN server left', { server: wanName(server.info) })
  }

  /** Schedules a check of an untrusted caller's claim to be a live server. Never contacts the address that it gave. */
  #verify(claimed: ServerInfo): void {
    const { isForeign, known, pings } = this.#deps
    const server = known.get(claimed.id)
    if (server?.status === 'alive') return
    if (server !== undefined) pings.pingSoon(server)
    if (isForeign(claimed) && known.of(claimed.datacenter).length > 0)
      this.#outdated.add(claimed.datacenter.toLowerCase())
  }

  #assertListening(): void {
    if (this.#deps.isLeaving()) throw new MusterError('CLUSTER_LEAVING', 'this server is leaving', { status: 503 })
  }

  /** @throws MusterError CLUSTER_WRONG_DATACENTER for a server of another datacenter with the same name as this one */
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
    return id === this.#deps.options.self().id || this.#deps.options.lanServers().some(one => one.id === id)
  }

  /** Applies a server's description of itself. */
  learnFromSelf(info: ServerInfo): void {
    const { clock, log, self } = this.#deps.options
    if (info.id === self().id || this.#deps.isLeaving() || info.ports.wan <= 0) return
    if (!this.#deps.isForeign(info) && !this.#isLocal(info.id)) return
    const result = this.#deps.known.learn(info, 'self', clock.monotonic())
    if (result === 'rejected') log.warn('ignoring a WAN server: too many servers', { server: wanName(info) })
    if (result === 'new' || result === 'changed') {
      log.info(result === 'new' ? 'WAN server joined' : 'WAN server recovered or moved', {
        server: wanName(info),
        address: wanAddress(info),
      })
      this.#deps.directory.persist(info)
    }
  }

  /** Applies second-hand server information. Local servers are learned only from the LAN members. */
  #learnFromPeer(servers: readonly ServerInfo[]): void {
    const now = this.#deps.options.clock.monotonic()
    for (const info of servers) {
      if (info.ports.wan <= 0 || !this.#deps.isForeign(info)) continue
      const result = this.#deps.known.learn(info, 'other', now)
      if (result === 'new' || result === 'changed') this.#deps.directory.persist(info)
    }
  }
}
