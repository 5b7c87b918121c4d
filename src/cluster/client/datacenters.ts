import type { Clock } from '../../lib/async/clock.js'
import { object } from '../../lib/json/decoders.js'
import type { ServerPool } from './server-pool.js'
import { items, noFields, RpcMethod, type RpcServer } from '../rpc/index.js'
import { openToAgents } from '../rpc-requirements.js'

/*
 * How a client agent learns the names of the other datacenters: the server's RPC handler and the client's cache.
 */

/** Far above any real federation. */
const maxDatacenters = 1024

const method = new RpcMethod('view/datacenters', noFields, object({ datacenters: items(String, maxDatacenters) }))

/** Registers the RPC that lists the other datacenters whose catalogs client agents can query. */
export function registerDatacenters(server: RpcServer, otherDatacenters: () => Promise<readonly string[]>): void {
  method.handle(server, openToAgents, async () => ({
    datacenters: (await otherDatacenters()).slice(0, maxDatacenters),
  }))
}

/** How long the list is cached, and how long a datacenter may be missing from it before it is forgotten, in ms. */
const timingMs = { ttl: 10_000, forget: 60_000 }

/**
 * The other datacenters as a client agent knows them, in lowercase. A server that has just started does not list them
 * yet, so one response does not remove any.
 */
export class KnownDatacenters {
  readonly #pool: Pick<ServerPool, 'call'>
  readonly #clock: Clock
  /** By name, when a datacenter was first missing from a server's list, in monotonic ms; Infinity if it is listed. */
  readonly #missingSince = new Map<string, number>()
  #fetchedAt = -Infinity
  #fetching: Promise<void> | undefined

  constructor(pool: Pick<ServerPool, 'call'>, clock: Clock) {
    this.#pool = pool
    this.#clock = clock
  }

  /** Whether the list is recent enough to conclude that a datacenter does not exist. */
  get isCurrent(): boolean {
    return this.#clock.monotonic() - this.#fetchedAt < timingMs.ttl
  }

  has(name: string): boolean {
    return this.#missingSince.has(name)
  }

  add(name: string): void {
    this.#missingSince.set(name, Infinity)
  }

  /** Fetches the list unless it is current, in which case it returns undefined. Never rejects. */
  refresh(): Promise<void> | undefined {
    if (this.isCurrent) return undefined
    return (this.#fetching ??= this.#fetch()
      // The last list stays.
      .catch(() => undefined)
      .finally(() => (this.#fetching = undefined)))
  }

  async #fetch(): Promise<void> {
    const { datacenters } = await method.callServer(this.#pool, {}, { timeout: 2000, mayRetry: true })
    const now = (this.#fetchedAt = this.#clock.monotonic())
    for (const [name, since] of this.#missingSince) {
      if (now - since >= timingMs.forget) this.#missingSince.delete(name)
      else this.#missingSince.set(name, Math.min(since, now))
    }
    for (const name of datacenters) this.add(name.toLowerCase())
  }
}
