import type { preparedQueries, Instance } from '../../catalog/index.js'
import { isAclError, type Caller } from '../../model/acl/access.js'
import type { Clock } from '../../lib/async/clock.js'
import { waitAtMost } from '../../lib/async/wait-at-most.js'
import { SizedCache } from '../../lib/data/sized-cache.js'
import { MusterError } from '../../lib/errors.js'
import { milliseconds } from '../../lib/time/duration.js'
import { fieldsOf } from '../../lib/data/plain-data.js'
import { Mismatch } from '../../lib/json/decode-error.js'
import { boolean, list, number, object, optional, withEncoder } from '../../lib/json/decoders.js'
import { items, RpcMethod, text, type RpcRequirements, type RpcServer } from '../rpc/index.js'
import type { ServerPool } from './server-pool.js'

/*
 * Prepared queries in a client agent's DNS: the server's RPC handler, and the client's resolver with its outage cache.
 */

/** Maximum instances per response; more than fit in a DNS answer. */
const maxInstances = 4096

type LocalQueries = ReturnType<typeof preparedQueries>
type QueryResolution = Awaited<ReturnType<LocalQueries['resolve']>>
type QueryClient = Parameters<LocalQueries['resolve']>[1]

/** Checks only the outline: the instance comes from the store of a server in the same cluster. */
function instance(value: unknown): Instance {
  const { node, service, checks } = fieldsOf(value)
  if (typeof node === 'object' && typeof service === 'object' && Array.isArray(checks)) return value as Instance
  throw new Mismatch('an instance with its node, service and checks', value)
}

const foundFlag = object({ found: boolean })
const result = object({
  /** Whether the instances are sorted nearest first. */
  ordered: boolean,
  /** Whether the name is no query itself, but the DNS parent of a query's dotted name. */
  isParent: optional(boolean),
  isIncomplete: optional(boolean),
  ttl: optional(value => milliseconds(number(value))),
  datacenter: optional(text),
  instances: items(instance, maxInstances),
  critical: optional(list(instance, maxInstances)),
})

const encodeResolution = (found: QueryResolution): object =>
  found === undefined
    ? { found: false }
    : {
        found: true,
        ordered: found.ordered === true,
        ...(found.isParent === true && { isParent: true }),
        ...(found.isIncomplete === true && { isIncomplete: true }),
        ttl: found.ttl,
        datacenter: found.datacenter,
        instances: found.instances.slice(0, maxInstances),
        critical: found.critical?.slice(0, maxInstances),
      }

const method = new RpcMethod(
  'query/resolve',
  object({
    name: text,
    agent: text,
    client: object({
      address: text,
      subnet: optional(text),
      withCritical: optional(boolean),
      withAllCritical: optional(boolean),
    }),
  }),
  withEncoder<QueryResolution>(value => (foundFlag(value).found ? result(value) : undefined), encodeResolution),
)

const queryAccess: RpcRequirements = {
  from: 'agents',
  requires: { checkedByHandler: 'results are filtered by the token of the caller or of the query' },
  filtersBy: ['node', 'service'],
  rejectDuringFailover: true,
  isLookup: true,
}

/**
 * Runs prepared queries for client agents. `queriesOf` returns the queries with `_agent` bound to the given node and
 * with results filtered for the caller.
 */
export function registerQueryHandler(
  server: Pick<RpcServer, 'handle'>,
  queriesOf: (nodeName: string, caller: Caller) => LocalQueries,
): void {
  method.handle(server, queryAccess, async ({ name, agent, client }, { authorize }) =>
    queriesOf(agent, await authorize()).resolve(name, client),
  )
}

/** Unlike an HTTP client, a DNS client can send queries without waiting for the answers. */
const maxInFlight = 1024
const tooManyInFlight = new MusterError('CLUSTER_BUSY', `${maxInFlight} prepared queries are waiting for a server`)
/** Maximum results cached for an outage. */
const maxCached = { entries: 256, bytes: 16 * 1024 * 1024 }
/**
 * In ms. A lookup whose cached result is at most `recent` old waits only `wait` for a server, then uses that result.
 * This covers the time until an outage is detected (`pool.isDown`), after which lookups use the cache without waiting.
 */
const fallbackMs = { wait: 1000, recent: 60_000 }

interface ClientQueriesDeps {
  readonly pool: Pick<ServerPool, 'call' | 'isDown'>
  readonly nodeName: string
  /** Returns the token to run the queries with. */
  readonly token: () => string
  /** Whether that token's last results may be served while no server responds. */
  readonly mayUseCache: () => boolean
  readonly clock: Clock
}

/**
 * Resolves prepared queries for a client agent's DNS server, with one RPC per lookup; undefined means no such query. If
 * the RPC fails, it returns the last result if that is at most `maxAge` ms old, and rejects otherwise.
 */
export function remoteQueries(deps: ClientQueriesDeps): {
  resolve(nameOrId: string, client: QueryClient, maxAge: number): Promise<QueryResolution>
} {
  const { pool, nodeName, token, mayUseCache, clock } = deps
  const cache = new SizedCache<{ readonly result: QueryResolution; readonly at: number }>(maxCached)
  let inFlight = 0
  const fetchAndCache = async (
    key: string,
    name: string,
    client: QueryClient,
  ): Promise<{ readonly result: QueryResolution }> => {
    if (inFlight >= maxInFlight) throw tooManyInFlight
    inFlight++
    try {
      const options = { timeout: 2000, mayRetry: true, token: token(), isForApplication: true }
      const resolution = await method.callServer(pool, { name, agent: nodeName, client }, options)
      const fetched = { result: resolution, at: clock.monotonic() }
      cache.delete(key)
      if (fetched.result !== undefined) cache.set(key, fetched, JSON.stringify(fetched.result).length)
      return fetched
    } catch (error) {
      if (isAclError(error)) cache.clear()
      throw error
    } finally {
      inFlight--
    }
  }
  return {
    resolve: async (name, client, maxAge) => {
      const key = `${token()} ${name}`
      const age = (): number => clock.monotonic() - (cache.get(key)?.at ?? -Infinity)
      const cached = () => (age() <= maxAge && mayUseCache() ? cache.get(key) : undefined)
      const duringOutage = pool.isDown ? cached() : undefined
      if (duringOutage !== undefined) return duringOutage.result
      const fetching = fetchAndCache(key, name, client).catch((error: unknown) => {
        const last = cached()
        if (last === undefined) throw error
        return last
      })
      if (age() > fallbackMs.recent) return (await fetching).result
      return ((await waitAtMost(clock, fallbackMs.wait, fetching)) ?? cached() ?? (await fetching)).result
    },
  }
}
