import type { Timer } from '../../lib/async/clock.js'
import { roundTrip, type Coordinate } from '../../model/catalog/coordinate.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import type { RemoteDatacenters } from '../../catalog/index.js'
import { sameName } from '../../lib/text/same-name.js'
import type { DatacenterCoordinates } from '../coordinates/types.js'
import { CoordinateEstimator, median } from '../coordinates/estimator.js'
import type { Member, MemberStatus, ServerInfo } from '../types.js'
import { ServerStoreSync } from './server-store-sync.js'
import { WanDiscovery } from './discovery.js'
import { WanJoiner } from './wan-joiner.js'
import { KnownServers, pinnedWanAddress, wanName, withClusterId, type KnownServer } from './known-servers.js'
import { serverTags } from '../member-tags.js'
import { wanMember } from '../member-entries.js'
import { methods } from './wan-messages.js'
import { Pings } from './pings.js'
import { FailoverFailures } from './failover-failures.js'
import { wanQueries } from './remote-queries.js'
import { Routes, infoOf } from './routes.js'
import type { RequestRoute } from '../rpc/index.js'
import type { ServerSelector } from '../server-selector.js'
import type { WanOptions } from './types.js'

/**
 * In milliseconds. `exchange`: interval for exchanging server lists with each datacenter. `maintain`: maintenance
 * interval. `leave`: timeout for leave notifications.
 */
const timingMs = { exchange: 30_000, maintain: 1000, leave: 2000 }

/**
 * A server's part in the federation of datacenters through `join -wan`: it tracks the servers of all datacenters and
 * routes requests to them. Everything except `join` is served from memory, even without a leader. It handles RPCs
 * immediately but sends none before {@link Wan.start}. A WAN port of 0 means that the WAN is disabled.
 */
export class Wan {
  readonly #options: WanOptions
  readonly #known = new KnownServers()
  readonly #estimator: CoordinateEstimator
  readonly #pings: Pings
  /** Persists the servers of other datacenters in this datacenter's store. */
  readonly #storeSync: ServerStoreSync
  readonly #discovery: WanDiscovery
  readonly #joiner: WanJoiner
  readonly #routes: Routes
  /** Failover for prepared queries with no local results. */
  readonly remote: RemoteDatacenters
  readonly failovers: FailoverFailures
  #timer: Timer | undefined
  #exchangedAt = -Infinity
  #leaving = false
  #isClosed = false

  constructor(options: WanOptions) {
    this.#options = options
    this.#estimator = new CoordinateEstimator(options.random)
    const deps = {
      ...options,
      known: this.#known,
      aclToken: () => this.#aclToken,
      isClone: () => this.#isClone,
      isForeign: (info: ServerInfo) => this.#isForeign(info),
    }
    this.#pings = new Pings({
      ...deps,
      estimator: this.#estimator,
      onFirstHandInfo: info => {
        this.#discovery.applyFirstHandInfo(info)
      },
      onLeft: one => {
        this.#discovery.markLeft(one)
      },
    })
    this.#storeSync = new ServerStoreSync({
      ...deps,
      store: options.serverStore,
      respondsToPing: one => this.#respondsToPing(one),
      renewEvery: options.reconnectTimeout / 4,
    })
    this.#discovery = new WanDiscovery({
      ...deps,
      storeSync: this.#storeSync,
      pings: this.#pings,
      rejoin: () => {
        this.#joiner.rejoin()
      },
      coordinate: () => this.localCoordinate,
      isLeaving: () => this.#leaving,
    })
    this.#joiner = new WanJoiner({ ...deps, handshake: address => this.#discovery.handshake(address) })
    this.#routes = new Routes({ ...deps, pings: this.#pings })
    this.failovers = new FailoverFailures(options.clock, options.log)
    this.remote = wanQueries({
      ...deps,
      routes: this.#routes,
      failures: this.failovers,
      datacenters: () => this.datacenters().slice(1),
    })
  }

  get #isClone(): boolean {
    return this.#options.isClone?.() === true
  }

  get #aclToken(): string {
    return this.#options.token?.() ?? ''
  }

  get localCoordinate(): Coordinate {
    return this.#estimator.coordinate
  }

  /** Starts watching the stored server list, pinging and joining. */
  start(): void {
    if (this.#options.self().ports.wan === 0 || this.#isClosed) return
    this.#storeSync.start()
    this.#maintain()
    this.#pings.start()
    this.#joiner.start()
    this.#scheduleMaintenance()
  }

  /** Servers of all datacenters, this one included: `node.datacenter` with WAN addresses and ports. */
  members(): readonly Member[] {
    const self = this.#options.self()
    if (self.ports.wan === 0) return []
    const lan = new Map(this.#options.lanServers().map(({ id, status }) => [id, status]))
    const others = this.#known.all().map(({ info, status }) => toWanMember(info, lan.get(info.id) ?? status))
    return [toWanMember(self, this.#leaving ? 'leaving' : 'alive'), ...others].sort((a, b) =>
      a.name < b.name ? -1 : 1,
    )
  }

  /** All datacenters: this one first, then by distance. */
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

  /** The network coordinates of each datacenter's servers, in the order of `datacenters`. */
  coordinates(): readonly DatacenterCoordinates[] {
    const self = this.#options.self()
    return this.datacenters().map(datacenter => ({
      datacenter,
      servers: [
        ...(sameName(datacenter, self.datacenter) ? [{ node: self.name, coordinate: this.localCoordinate }] : []),
        ...this.#known
          .inDatacenter(datacenter)
          .flatMap(({ info, status, coordinate }) =>
            status === 'left' || coordinate === undefined ? [] : [{ node: info.name, coordinate }],
          ),
      ].sort((a, b) => (a.node < b.node ? -1 : 1)),
    }))
  }

  /**
   * Resolves to the number of addresses (`host[:port]`) that responded. If none did, rejects with CLUSTER_JOIN_FAILED,
   * listing each failure.
   */
  async join(addresses: readonly string[]): Promise<number> {
    if (this.#options.self().ports.wan === 0) {
      throw new MusterError(
        'CLUSTER_JOIN_FAILED',
        'the WAN port of this server is off: it cannot join other datacenters',
        { hint: 'set ports.serf_wan to a port, 8302 by default, and restart' },
      )
    }
    return this.#joiner.join(addresses)
  }

  /** Returns the route to a datacenter's live servers, or undefined if it is unknown. Names are case-insensitive. */
  route(datacenter: string): RequestRoute | undefined {
    return this.#routes.route(datacenter)
  }
  /** Returns what decides which of a datacenter's servers gets this server's requests. */
  selector(datacenter: string): ServerSelector {
    return this.#routes.selector(datacenter)
  }
  /** Returns a datacenter's servers in order of preference, with unresponsive and then failed ones last. */
  servers(datacenter: string): readonly ServerInfo[] {
    return this.#routes.servers(datacenter).map(infoOf)
  }

  /**
   * Marks a failed `node.datacenter` as left; `prune` also removes it from the list. Resolves to whether the server
   * exists.
   */
  forceLeave(name: string, prune: boolean): Promise<boolean> {
    const found = this.#known.all().find(({ info }) => sameName(wanName(info), name))
    if (found === undefined) return Promise.resolve(false)
    // A live server would refute this with its next ping, so do nothing.
    if (found.status === 'alive') return Promise.resolve(true)
    this.#known.setStatus(found, 'left', this.#options.clock.monotonic())
    this.#storeSync.drop(found.info)
    if (prune) this.#forget(found)
    return Promise.resolve(true)
  }

  /** Notifies all servers that this one is leaving. */
  async leave(): Promise<void> {
    this.#leaving = true
    this.#joiner.close()
    this.#timer?.cancel()
    await this.#pings.close()
    const { client, log, self } = this.#options
    await Promise.all(
      this.#known
        .all()
        .filter(({ status }) => status === 'alive' && !this.#isClone)
        .map(async ({ info }) => {
          try {
            await methods.leave.call(
              client,
              pinnedWanAddress(info),
              { self: self() },
              { timeout: timingMs.leave, token: this.#aclToken },
            )
          } catch (error) {
            log.debug('failed to notify a WAN server of the leave', {
              server: wanName(info),
              error: errorMessage(error),
            })
          }
        }),
    )
    this.#storeSync.close()
  }

  /** Undoes `leave`. The other servers learn of it from the next ping. */
  resume(): void {
    if (!this.#leaving) return
    this.#leaving = false
    this.start()
  }

  close(): void {
    this.#isClosed = true
    this.#joiner.close()
    this.#storeSync.close()
    this.#routes.close()
    this.#timer?.cancel()
    void this.#pings.close()
  }

  #isForeign(info: ServerInfo): boolean {
    return !sameName(info.datacenter, this.#options.self().datacenter)
  }

  async #respondsToPing(server: KnownServer): Promise<boolean> {
    const before = this.#options.clock.monotonic()
    await this.#pings.pingNow(server)
    return server.lastContactAt !== undefined && server.lastContactAt >= before
  }

  /** Returns the median round-trip time to a datacenter's servers, using estimates for those not yet measured. */
  #distance(datacenter: string): number {
    const roundTrips = this.#known.inDatacenter(datacenter).flatMap(({ info, coordinate }) => {
      const seconds =
        this.#estimator.roundTripTo(info.id)
        ?? (coordinate === undefined ? undefined : roundTrip(this.localCoordinate, coordinate))
      return seconds === undefined ? [] : [seconds]
    })
    return roundTrips.length === 0 ? Number.POSITIVE_INFINITY : median(roundTrips)
  }

  #scheduleMaintenance(): void {
    this.#timer = this.#options.clock.after(timingMs.maintain, () => {
      this.#maintain()
      this.#scheduleMaintenance()
    })
  }

  /**
   * Periodic maintenance: syncs local servers with the LAN members, reaps servers that are long gone or replaced, and
   * exchanges server lists when due.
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
      if (this.#known.applyUpdate(withClusterId(info, self().clusterId), 'second-hand', now) === 'new')
        this.#exchangedAt = -Infinity
    for (const known of this.#known.all()) {
      if (
        !this.#isForeign(known.info)
          ? !own.has(known.info.id)
          : known.status !== 'alive' && (now - known.since >= reconnectTimeout || this.#known.isReplaced(known.info))
      )
        this.#forget(known)
    }
    this.#storeSync.renew()
    const isDue = now - this.#exchangedAt >= timingMs.exchange
    if (isDue) this.#exchangedAt = now
    this.#discovery.exchange(isDue ? this.datacenters().slice(1) : [])
    // Auto-join may have found only the servers of this datacenter so far.
    if (isDue && this.datacenters().length === 1) this.#joiner.repeatAutoJoin()
  }

  #forget(known: KnownServer): void {
    this.#known.forget(known.info.id)
    this.#estimator.forget(known.info.id)
    this.#storeSync.drop(known.info)
  }
}

const toWanMember = (info: ServerInfo, status: MemberStatus): Member => wanMember(info, serverTags(info, 0), status)
