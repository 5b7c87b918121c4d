import { errorMessage } from '../../lib/errors.js'
import { shuffled } from '../../lib/data/shuffled.js'
import { hedged } from '../../lib/async/hedged.js'
import { isUnreachable, type InternalRequest, type RequestRoute } from '../rpc/index.js'
import { ServerSelector } from '../server-selector.js'
import type { ServerInfo } from '../types.js'
import { pinnedWanAddress, wanName, type KnownServer, type KnownServers } from './known-servers.js'
import type { Pings } from './pings.js'
import type { WanOptions } from './types.js'

/**
 * How long requests to a datacenter prefer the same servers, in ms. Long enough for a client to read its own writes,
 * short enough to spread load.
 */
const stickyMs = 120_000
/** Maximum servers of a datacenter tried per request. */
const maxTries = 4
/** How long a non-blocking read waits for one server before it is also sent to the next, in ms. */
const hedgeMs = 300

interface RoutesDeps extends Pick<WanOptions, 'client' | 'clock' | 'random' | 'log'> {
  readonly known: KnownServers
  readonly pings: Pick<Pings, 'pingNow' | 'pingSoon'>
}

/**
 * Routes requests to other datacenters. Tries their servers in an order that is stable for a while, and fails over to
 * the next. Skips servers that are listed as failed.
 */
export class Routes {
  readonly #deps: RoutesDeps
  readonly #orders = new Map<string, { readonly ranks: Map<string, number>; readonly until: number }>()

  /** For each datacenter that has had a request. */
  readonly #selectors = new Map<string, ServerSelector>()
  #closed = false

  constructor(deps: RoutesDeps) {
    this.#deps = deps
  }

  /** Returns a datacenter's servers in order of preference: live ones first, without those that left. */
  servers(datacenter: string): readonly KnownServer[] {
    const [preferred] = this.#selectors.get(datacenter.toLowerCase())?.addresses() ?? []
    const isFirst = ({ info }: KnownServer): number => Number(pinnedWanAddress(info) === preferred)
    return this.#ranked(datacenter).toSorted((a, b) => isFirst(b) - isFirst(a))
  }

  close(): void {
    this.#closed = true
    for (const selector of this.#selectors.values()) selector.close()
  }

  /**
   * Starts checking a datacenter's servers, to move requests away from one that is cut off from its leader. Pings
   * cannot detect that, because such a server still responds to them.
   */
  selector(name: string): ServerSelector {
    const datacenter = name.toLowerCase()
    const known = this.#selectors.get(datacenter)
    if (known !== undefined) return known
    const { client: rpc, clock, random, log } = this.#deps
    const ranked = (): readonly string[] => {
      const all = this.#ranked(datacenter)
      const alive = all.filter(({ status }) => status === 'alive')
      return (alive.length > 0 ? alive : all).map(({ info }) => pinnedWanAddress(info))
    }
    const selector = new ServerSelector({ ranked, rpc, clock, random, log })
    this.#selectors.set(datacenter, selector)
    if (this.#closed) selector.close()
    else selector.start()
    return selector
  }

  #ranked(datacenter: string): readonly KnownServer[] {
    const candidates = this.#deps.known.inDatacenter(datacenter).filter(({ status }) => status !== 'left')
    if (candidates.length === 0) {
      this.#orders.delete(datacenter.toLowerCase())
      return candidates
    }
    const ranks = this.#ranks(datacenter.toLowerCase(), candidates)
    const penalty = ({ status, misses }: KnownServer): number => (status === 'failed' ? 2 : Math.min(1, misses))
    const rank = ({ info }: KnownServer): number => ranks.get(info.id) ?? 0
    return [...candidates].sort((a, b) => penalty(a) - penalty(b) || rank(a) - rank(b))
  }

  /** See {@link Wan.route}. */
  route(datacenter: string): RequestRoute | undefined {
    if (this.servers(datacenter).length === 0) return undefined
    this.selector(datacenter)
    const { client, pings } = this.#deps
    return {
      proxy: async (request, response, options) => {
        for (const server of this.#candidates(datacenter)) {
          if (await client.proxy(pinnedWanAddress(server.info), request, response, options)) return true
          void pings.pingNow(server)
        }
        return false
      },
      request: (request, signal) =>
        this.tryServers(datacenter, address => client.request(address, request, signal), isQuickRead(request)),
    }
  }

  /**
   * Calls `send` on one server after another, until it has a result other than undefined. Returns undefined if no
   * server is reachable. With `mayHedge`, a slow server does not delay the next one.
   * @throws any other error from `send`
   */
  tryServers<Result>(
    datacenter: string,
    send: (address: string) => Promise<Result | undefined>,
    mayHedge: boolean,
  ): Promise<Result | undefined> {
    const { clock, log, pings } = this.#deps
    const attempt = async (server: KnownServer): Promise<Result | undefined> => {
      try {
        return await send(pinnedWanAddress(server.info))
      } catch (error) {
        if (!isUnreachable(error)) throw error
        log.debug('a server in another datacenter did not respond', {
          server: wanName(server.info),
          error: errorMessage(error),
        })
        void pings.pingNow(server)
        return undefined
      }
    }
    return hedged(this.#candidates(datacenter), attempt, { clock, delay: mayHedge ? hedgeMs : Infinity })
  }

  /** Yields the servers to try. Checks each status late, since one may fail while the request waits for another. */
  *#candidates(datacenter: string): Iterable<KnownServer> {
    for (const server of this.servers(datacenter).slice(0, maxTries)) {
      if (server.status === 'alive') yield server
      // The request needs this server, so find out soon whether it is back.
      else this.#deps.pings.pingSoon(server)
    }
  }

  /** Returns a random position for each server by node ID, reshuffled after one to two times {@link stickyMs}. */
  #ranks(datacenter: string, candidates: readonly KnownServer[]): ReadonlyMap<string, number> {
    const { clock, random } = this.#deps
    const now = clock.monotonic()
    let order = this.#orders.get(datacenter)
    if (order === undefined || order.until <= now) {
      order = {
        ranks: new Map(shuffled(candidates, random).map(({ info }, i) => [info.id, i])),
        until: now + stickyMs * (1 + random()),
      }
      this.#orders.set(datacenter, order)
    }
    for (const { info } of candidates)
      if (!order.ranks.has(info.id)) order.ranks.set(info.id, random() * order.ranks.size)
    return order.ranks
  }
}

/**
 * Whether a request is safe to send twice at once, and is expected to return immediately. A request with `reserve`
 * accounts for the memory of its response, which two responses would do twice.
 */
const isQuickRead = ({ method, target, reserve }: InternalRequest): boolean =>
  method === 'GET' && reserve === undefined && !/[?&]index=/.test(target)

export const infoOf = ({ info }: KnownServer): ServerInfo => info
