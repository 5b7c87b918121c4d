import type { Caller } from '../../acl/model/access.js'
import type { Timer } from '../../lib/async/clock.js'
import { roundTrip, type Coordinate } from '../../catalog/model/coordinate.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { sameName } from '../../lib/text/same-name.js'
import type { DatacenterCoordinates } from '../coordinates/types.js'
import { CoordinateEstimator, median } from '../coordinates/estimator.js'
import { isTrusted, UntrustedServerLog, wanAccess, resolveWanCaller } from './trust.js'
import type { Member, MemberStatus, ServerInfo } from '../types.js'
import { DirectorySync } from './directory-sync.js'
import { WanJoiner } from './wan-joiner.js'
import { KnownServers, wanAddress, wanName, type KnownServer } from './known-servers.js'
import { serverTags } from '../member-tags.js'
import { wanMember } from '../member-entries.js'
import { helloLimit, methods, readSelf, readWanHello, type WanHello, type WanPong } from './wan-messages.js'
import { Pings } from './pings.js'
import { remoteQueries } from './remote-queries.js'
import { Routes, infoOf } from './routes.js'
import type { RequestRoute } from '../rpc/index.js'
import type { Wan, WanOptions } from './types.js'

/**
 * In milliseconds. `compare`: interval for exchanging server lists with each datacenter. `look`: maintenance interval.
 * `leave`: timeout for leave notifications.
 */
const timingMs = { compare: 30_000, look: 1000, leave: 2000 }

/** Creates a server's WAN node. It handles RPCs immediately but sends none before {@link Wan.start}. */
export const createWan = (options: WanOptions): Wan => new WanNode(options)

class WanNode implements Wan {
  readonly #options: WanOptions
  readonly #known = new KnownServers()
  readonly #localCoordinate: CoordinateEstimator
  readonly #pings: Pings
  readonly #directory: DirectorySync
  readonly #joining: WanJoiner
  readonly #routes: Routes
  readonly remote: Wan['remote']
  #timer: Timer | undefined
  #compared = -Infinity
  #leaving = false
  readonly #untrusted: UntrustedServerLog

  constructor(options: WanOptions) {
    const { catalog, client, clock, directory, log, random, reconnectTimeout, self, server } = options
    const known = this.#known
    this.#options = options
    this.#localCoordinate = new CoordinateEstimator(random)
    this.#untrusted = new UntrustedServerLog(log, clock)
    this.#pings = new Pings({
      self,
      known,
      place: this.#localCoordinate,
      client,
      token: () => this.#token,
      clock,
      random,
      log,
      heard: info => {
        this.#learnFromSelf(info)
      },
    })
    this.#directory = new DirectorySync({
      directory,
      known,
      clock,
      random,
      log,
      isForeign: info => this.#isForeign(info),
      confirm: one => this.#confirm(one),
      renewEvery: reconnectTimeout / 4,
    })
    this.#joining = new WanJoiner({ options, clock, log, greet: address => this.#handshake(address) })
    this.#routes = new Routes({
      known,
      client,
      clock,
      random,
      log,
      suspect: one => {
        void this.#pings.ask(one)
      },
    })
    this.remote = remoteQueries({
      server,
      client,
      routes: this.#routes,
      catalog,
      random,
      log,
      nearest: () => this.datacenters().slice(1),
    })
    server.handle(methods.hello, { ...wanAccess, bodyLimit: helloLimit }, async (body, caller) =>
      this.#handleHello(body, await resolveWanCaller(caller)),
    )
    server.handle(methods.ping, wanAccess, async (body, caller) =>
      this.#handlePing(body, await resolveWanCaller(caller)),
    )
    server.handle(methods.leave, wanAccess, async (body, caller) =>
      this.#handleLeave(body, await resolveWanCaller(caller)),
    )
  }

  get #token(): string {
    return this.#options.token?.() ?? ''
  }

  get own(): Coordinate {
    return this.#localCoordinate.coordinate
  }

  start(): void {
    if (this.#options.self().ports.wan === 0) return
    this.#directory.start()
    this.#maintain()
    this.#pings.start()
    this.#joining.start()
    this.#watch()
  }

  members(): readonly Member[] {
    const self = this.#options.self()
    if (self.ports.wan === 0) return []
    const lan = new Map(this.#options.lanServers().map(({ id, status }) => [id, status]))
    const others = this.#known.all().map(({ info, status }) => toWanMember(info, lan.get(info.id) ?? status))
    return [toWanMember(self, this.#leaving ? 'leaving' : 'alive'), ...others].sort((a, b) =>
      a.name < b.name ? -1 : 1,
    )
  }

  datacenters(): readonly string[] {
    const own = this.#options.self().datacenter
    const names = new Map<string, string>()
    for (const { info, status } of this.#known.all())
      if (status !== 'left' && this.#isForeign(info)) names.set(info.datacenter.toLowerCase(), info.datacenter)
    const measured = [...names.values()].map(name => ({ name, distance: this.#distance(name) }))
    const sorted = measured.sort((a, b) =>
      a.distance === b.distance ? (a.name < b.name ? -1 : 1) : a.distance - b.distance,
    )
    return [own, ...sorted.map(({ name }) => name)]
  }

  coordinates(): readonly DatacenterCoordinates[] {
    const self = this.#options.self()
    return this.datacenters().map(datacenter => ({
      datacenter,
      servers: [
        ...(sameName(datacenter, self.datacenter) ? [{ node: self.name, coordinate: this.own }] : []),
        ...this.#known
          .of(datacenter)
          .flatMap(({ info, status, coordinate }) =>
            status === 'left' || coordinate === undefined ? [] : [{ node: info.name, coordinate }],
          ),
      ].sort((a, b) => (a.node < b.node ? -1 : 1)),
    }))
  }

  async join(addresses: readonly string[]): Promise<number> {
    if (this.#options.self().ports.wan === 0) {
      throw new MusterError(
        'CLUSTER_JOIN_FAILED',
        'the WAN port of this server is off: it cannot join other datacenters',
        { hint: 'set ports.serf_wan to a port, 8302 by default, and restart' },
      )
    }
    return this.#joining.join(addresses)
  }

  route(datacenter: string): RequestRoute | undefined {
    return this.#routes.route(datacenter)
  }
  servers(datacenter: string): readonly ServerInfo[] {
    return this.#routes.servers(datacenter).map(infoOf)
  }

  forceLeave(name: string, prune: boolean): Promise<boolean> {
    const found = this.#known.all().find(({ info }) => sameName(wanName(info), name))
    if (found === undefined) return Promise.resolve(false)
    // A live server would refute this with its next ping, so do nothing.
    if (found.status === 'alive') return Promise.resolve(true)
    this.#known.mark(found, 'left', this.#options.clock.monotonic())
    this.#directory.drop(found.info)
    if (prune) this.#forget(found)
    return Promise.resolve(true)
  }

  async leave(): Promise<void> {
    this.#leaving = true
    this.#joining.close()
    this.#timer?.cancel()
    await this.#pings.close()
    const { client, log, self } = this.#options
    await Promise.all(
      this.#known
        .all()
        .filter(({ status }) => status === 'alive')
        .map(async ({ info }) => {
          try {
            await client.call(
              wanAddress(info),
              methods.leave,
              { self: self() },
              { timeout: timingMs.leave, token: this.#token },
            )
          } catch (error) {
            log.debug('failed to notify a WAN server of the leave', {
              server: wanName(info),
              error: errorMessage(error),
            })
          }
        }),
    )
    this.#directory.close()
  }

  close(): void {
    this.#joining.close()
    this.#directory.close()
    this.#timer?.cancel()
    void this.#pings.close()
  }

  #isForeign(info: ServerInfo): boolean {
    return !sameName(info.datacenter, this.#options.self().datacenter)
  }

  async #confirm(server: KnownServer): Promise<boolean> {
    const before = this.#options.clock.monotonic()
    await this.#pings.ask(server)
    return server.heard !== undefined && server.heard >= before
  }

  /** Returns the median round-trip time to a datacenter's servers, using estimates for those not yet measured. */
  #distance(datacenter: string): number {
    const ways = this.#known.of(datacenter).flatMap(({ info, coordinate }) => {
      const way =
        this.#localCoordinate.roundTripTo(info.id)
        ?? (coordinate === undefined ? undefined : roundTrip(this.own, coordinate))
      return way === undefined ? [] : [way]
    })
    return ways.length === 0 ? Number.POSITIVE_INFINITY : median(ways)
  }

  #watch(): void {
    this.#timer = this.#options.clock.after(timingMs.look, () => {
      this.#maintain()
      this.#watch()
    })
  }

  /**
   * Periodic maintenance: syncs local servers with the LAN members, reaps servers that are long gone, and exchanges
   * server lists when due.
   */
  #maintain(): void {
    const { clock, lanServers, reconnectTimeout, self } = this.#options
    const now = clock.monotonic()
    const own = new Map(
      lanServers()
        .filter(({ id, ports }) => id !== self().id && ports.wan > 0)
        .map(server => [server.id, server]),
    )
    // Only this datacenter announces its own servers, so announce a new one immediately.
    for (const { status: _status, ...info } of own.values())
      if (this.#known.learn(info, 'other', now) === 'new') this.#compared = -Infinity
    for (const known of this.#known.all()) {
      if (
        !this.#isForeign(known.info)
          ? !own.has(known.info.id)
          : known.status !== 'alive' && now - known.since >= reconnectTimeout
      )
        this.#forget(known)
    }
    this.#directory.renew()
    if (now - this.#compared < timingMs.compare) return
    this.#compared = now
    for (const datacenter of this.datacenters().slice(1)) void this.#compare(datacenter)
  }

  #forget(known: KnownServer): void {
    this.#known.forget(known.info.id)
    this.#localCoordinate.forget(known.info.id)
    this.#directory.drop(known.info)
  }

  async #compare(datacenter: string): Promise<void> {
    const living = this.#known.of(datacenter).filter(({ status, misses }) => status === 'alive' && misses === 0)
    const one = living[Math.floor(this.#options.random() * living.length)]
    if (one === undefined) return
    try {
      await this.#handshake(wanAddress(one.info))
    } catch (error) {
      this.#options.log.debug('failed to exchange server lists with another datacenter', {
        server: wanName(one.info),
        error: errorMessage(error),
      })
    }
  }

  /** Exchanges lists of known servers with one address. */
  async #handshake(address: string): Promise<void> {
    const response = readWanHello(
      await this.#options.client.call(address, methods.hello, this.#hello(), { token: this.#token }),
    )
    this.#assertNoNameClash(response.self)
    this.#learnFromSelf(response.self)
    this.#learnFromPeer(response.servers)
  }

  #hello(): WanHello {
    const others = this.#known
      .all()
      .filter(({ status }) => status !== 'left')
      .map(infoOf)
    return { self: this.#options.self(), servers: others }
  }

  #handleHello(body: unknown, caller: Caller | undefined): WanHello {
    const { self, servers } = readWanHello(body)
    this.#assertListening()
    this.#assertNoNameClash(self)
    const response = this.#hello()
    if (isTrusted(caller)) {
      this.#learnFromSelf(self)
      this.#learnFromPeer(servers)
    } else if (this.#known.get(self.id) === undefined) this.#untrusted.tell(self)
    const sees = ({ name }: ServerInfo): boolean => caller?.authorizer.allows('node', 'read', name) === true
    return { ...response, servers: response.servers.filter(sees) }
  }

  #handlePing(body: unknown, caller: Caller | undefined): WanPong {
    this.#assertListening()
    const self = readSelf(body)
    if (isTrusted(caller)) this.#learnFromSelf(self)
    return { self: this.#options.self(), coordinate: this.own }
  }

  #handleLeave(body: unknown, caller: Caller | undefined): undefined {
    const known = this.#known.get(readSelf(body).id)
    if (known === undefined || known.status === 'left' || !isTrusted(caller)) return
    this.#known.mark(known, 'left', this.#options.clock.monotonic())
    this.#directory.drop(known.info)
    this.#options.log.info('WAN server left', { server: wanName(known.info) })
  }

  #assertListening(): void {
    if (this.#leaving) throw new MusterError('CLUSTER_LEAVING', 'this server is leaving', { status: 503 })
  }

  /** @throws MusterError CLUSTER_WRONG_DATACENTER for a server of another datacenter with the same name as this one */
  #assertNoNameClash(other: ServerInfo): void {
    if (this.#isForeign(other) || this.#isOwn(other.id)) return
    throw new MusterError(
      'CLUSTER_WRONG_DATACENTER',
      `server '${other.name}' belongs to a different datacenter that is also named '${other.datacenter}'`,
      {
        status: 400,
        hint: 'servers of one datacenter join each other without -wan; two datacenters need two names',
      },
    )
  }

  #isOwn(id: string): boolean {
    return id === this.#options.self().id || this.#options.lanServers().some(one => one.id === id)
  }

  /** Applies a server's description of itself. */
  #learnFromSelf(info: ServerInfo): void {
    const { clock, log, self } = this.#options
    if (info.id === self().id || this.#leaving || info.ports.wan <= 0) return
    if (!this.#isForeign(info) && !this.#isOwn(info.id)) return
    const news = this.#known.learn(info, 'self', clock.monotonic())
    if (news === 'refused') log.warn('ignoring a WAN server: too many servers', { server: wanName(info) })
    if (news === 'new' || news === 'changed') {
      log.info(news === 'new' ? 'WAN server joined' : 'WAN server recovered or moved', {
        server: wanName(info),
        address: wanAddress(info),
      })
      this.#directory.keep(info)
    }
  }

  /** Applies second-hand server information. Local servers are learned only from the LAN members. */
  #learnFromPeer(servers: readonly ServerInfo[]): void {
    const now = this.#options.clock.monotonic()
    for (const info of servers) {
      if (info.ports.wan <= 0 || !this.#isForeign(info)) continue
      const news = this.#known.learn(info, 'other', now)
      if (news === 'new' || news === 'changed') this.#directory.keep(info)
    }
  }
}

const toWanMember = (info: ServerInfo, status: MemberStatus): Member => wanMember(info, serverTags(info, 0), status)
