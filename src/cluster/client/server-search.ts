import type { AutoJoin } from '../../auto-join/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { shuffled } from '../../lib/data/shuffled.js'
import { errorMessage } from '../../lib/errors.js'
import { hostPort } from '../../lib/net/host-port.js'
import type { Logger } from '../../lib/telemetry/index.js'
import type { AgentInfo } from '../types.js'
import type { MemberListCache } from './member-list.js'
import type { ServerPool } from './server-pool.js'

/** How many members a search queries: fewer in a large cluster, where thousands of agents search at once. */
const searchedMembers = { all: 16, sample: 3 }

export interface ServerSearchDeps {
  readonly self: () => AgentInfo
  readonly startJoin: readonly string[]
  readonly retryJoin: readonly string[]
  readonly autoJoin?: AutoJoin | undefined
  readonly cache: Pick<MemberListCache, 'members' | 'isSample'>
  readonly pool: Pick<ServerPool, 'timings'>
  /** Learns the servers that the agents at these addresses know, and resolves with the number that responded. */
  readonly join: (addresses: readonly string[]) => Promise<number>
  readonly clock: Clock
  readonly random: () => number
  readonly log: Logger
}

/**
 * Queries the last known members, the configured addresses and auto-join for servers, which may have changed addresses
 * while they were unreachable.
 */
export class ServerSearch {
  readonly #deps: ServerSearchDeps
  /** When the next search may start, in monotonic ms; Infinity during one. */
  #nextAt = -Infinity

  constructor(deps: ServerSearchDeps) {
    this.#deps = deps
  }

  /** Searches once, unless the last search is too recent. Never rejects. */
  async run(): Promise<void> {
    const { self, startJoin, retryJoin, autoJoin, cache, pool, join, clock, random, log } = this.#deps
    autoJoin?.rejoin(join)
    if (clock.monotonic() < this.#nextAt) return
    this.#nextAt = Infinity
    const others = shuffled(cache.members, random)
      .filter(({ id, status }) => id !== self().id && status === 'alive')
      .slice(0, cache.isSample ? searchedMembers.sample : searchedMembers.all)
      .map(({ address, port }) => hostPort(address, port))
    try {
      const addresses = [...new Set([...startJoin, ...retryJoin, ...others])]
      if (addresses.length > 0) await join(addresses)
    } catch (error) {
      log.debug('no agent knows of a server', { error: errorMessage(error) })
    } finally {
      this.#nextAt = clock.monotonic() + pool.timings.maxBackoffMs
    }
  }
}
