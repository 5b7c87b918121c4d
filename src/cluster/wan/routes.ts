import { errorMessage } from '../../lib/errors.js'
import { shuffled } from '../../lib/data/shuffled.js'
import type { Clock } from '../../lib/async/clock.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { isUnreachable, type RequestRoute, type RpcClient } from '../rpc/index.js'
import type { ServerInfo } from '../types.js'
import { wanAddress, wanName, type KnownServer, type KnownServers } from './known-servers.js'

/**
 * How long requests to a datacenter prefer the same servers, in ms. Long enough for a client to read its own writes,
 * short enough to spread load.
 */
const stickyMs = 120_000
/** Maximum servers of a datacenter tried per request. */
const maxTries = 4

interface RoutesDeps {
  readonly known: KnownServers
  readonly client: RpcClient
  /** Called when a server is unreachable. */
  readonly suspect: (server: KnownServer) => void
  readonly clock: Clock
  readonly random: () => number
  readonly log: Logger
}

/**
 * Routes requests to other datacenters. Tries their servers in an order that is stable for a while, and fails over to
 * the next.
 */
export class Routes {
  readonly #deps: RoutesDeps
  readonly #orders = new Map<string, { readonly ranks: Map<string, number>; readonly until: number }>()

  constructor(deps: RoutesDeps) {
    this.#deps = deps
  }

  /** Returns a datacenter's servers in order of preference: live ones first, without those that left. */
  servers(datacenter: string): readonly KnownServer[] {
    const candidates = this.#deps.known.of(datacenter).filter(({ status }) => status !== 'left')
    if (candidates.length === 0) {
      this.#orders.delete(datacenter.toLowerCase())
      return candidates
    }
    const ranks = this.#ranks(datacenter.toLowerCase(), candidates)
    const problem = ({ status, misses }: KnownServer): number => (status === 'failed' ? 2 : Math.min(1, misses))
    const rank = ({ info }: KnownServer): number => ranks.get(info.id) ?? 0
    return [...candidates].sort((a, b) => problem(a) - problem(b) || rank(a) - rank(b))
  }

  /** See {@link Wan.route}. */
  route(datacenter: string): RequestRoute | undefined {
    if (this.servers(datacenter).length === 0) return undefined
    const { client, suspect } = this.#deps
    return {
      proxy: async (request, response, options) => {
        for (const server of this.servers(datacenter).slice(0, maxTries)) {
          if (await client.proxy(wanAddress(server.info), request, response, options)) return true
          suspect(server)
        }
        return false
      },
      ask: (request, signal) => this.first(datacenter, address => client.ask(address, request, signal)),
    }
  }

  /**
   * Calls `ask` on the first reachable server, or returns undefined if there is none.
   * @throws any other error from `ask`
   */
  async first<Result>(datacenter: string, ask: (address: string) => Promise<Result>): Promise<Result | undefined> {
    const { log, suspect } = this.#deps
    for (const server of this.servers(datacenter).slice(0, maxTries)) {
      try {
        return await ask(wanAddress(server.info))
      } catch (error) {
        if (!isUnreachable(error)) throw error
        log.debug('a server in another datacenter did not respond', {
          server: wanName(server.info),
          error: errorMessage(error),
        })
        suspect(server)
      }
    }
    return undefined
  }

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

export const infoOf = ({ info }: KnownServer): ServerInfo => info
