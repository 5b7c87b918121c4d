import type { AutoJoin } from '../../auto-join/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { shuffled } from '../../lib/data/shuffled.js'
import { errorMessage } from '../../lib/errors.js'
import { hostPort } from '../../lib/net/host-port.js'
import type { Logger } from '../../lib/telemetry/index.js'
import type { AgentInfo } from '../types.js'
import type { ClientJoiner } from './client-joiner.js'
import type { KnownAddresses } from './known-addresses.js'
import type { MemberListCache } from './member-list.js'
import type { ServerPool } from './server-pool.js'
import { lanAddress } from '../addresses.js'

/** How many members a search queries: fewer in a large cluster, where thousands of agents search at once. */
const searchedMembers = { all: 16, sample: 3 }

export interface ServerSearchDeps {
  readonly self: () => AgentInfo
  readonly startJoin: readonly string[]
  readonly retryJoin: readonly string[]
  readonly autoJoin?: AutoJoin | undefined
  readonly cache: Pick<MemberListCache, 'members' | 'isSample'>
  readonly knownAddresses?: Pick<KnownAddresses, 'members' | 'joined'>
  readonly pool: Pick<ServerPool, 'timings' | 'servers'>
  readonly joiner: ClientJoiner
  readonly clock: Clock
  readonly random: () => number
  readonly log: Logger
}

/**
 * Queries the remembered members, the addresses that the operator gave and auto-join for servers, which may have
 * changed addresses while they were unreachable.
 */
export class ServerSearch {
  readonly #deps: ServerSearchDeps
  /** When the next search may start, in monotonic ms; Infinity during one. */
  #nextAt = -Infinity

  constructor(deps: ServerSearchDeps) {
    this.#deps = deps
  }

  /**
   * If this agent knows only one server, requests the list of servers from it. This matters when that server leaves
   * just after its successor has joined. It then rejects heartbeats and soon exits, so no heartbeat response would name
   * the successor. Never rejects.
   */
  async queryOnlyServer(): Promise<void> {
    const { pool, joiner } = this.#deps
    if (pool.servers().length === 1) await joiner.queryRemembered(pool.servers().map(lanAddress)).catch(() => 0)
  }

  /** Searches once, unless the last search is too recent. Never rejects. */
  async run(): Promise<void> {
    const { self, startJoin, retryJoin, autoJoin, cache, knownAddresses, pool, joiner, clock, random, log } = this.#deps
    const join = (addresses: readonly string[]): Promise<number> => joiner.join(addresses, 'search')
    autoJoin?.rejoin(join)
    if (clock.monotonic() < this.#nextAt) return
    this.#nextAt = Infinity
    const listed = cache.members
      .filter(({ id, status }) => id !== self().id && status === 'alive')
      .map(({ address, port }) => hostPort(address, port))
    const remembered = [...new Set([...listed, ...(knownAddresses?.members ?? [])])]
    // After a restart, only the persisted lease shows that the cluster is large.
    const isLarge = cache.isSample || (listed.length === 0 && pool.timings.isLargeCluster)
    const members = shuffled(remembered, random).slice(0, isLarge ? searchedMembers.sample : searchedMembers.all)
    const given = [...new Set([...startJoin, ...retryJoin, ...(knownAddresses?.joined ?? [])])]
    for (const outcome of await Promise.allSettled([join(given), joiner.queryRemembered(members)]))
      if (outcome.status === 'rejected')
        log.debug('no agent knows of a server', { error: errorMessage(outcome.reason) })
    this.#nextAt = clock.monotonic() + pool.timings.maxBackoffMs
  }
}
