import type { preparedQueries, Instance } from '../../catalog/index.js'
import type { Caller } from '../../model/acl/access.js'
import type { Clock } from '../../lib/async/clock.js'
import { waitAtMost } from '../../lib/async/wait-at-most.js'
import { SizedCache } from '../../lib/data/sized-cache.js'
import { errorCode, MusterError } from '../../lib/errors.js'
import type { Duration } from '../../lib/time/duration.js'
import { MessageReader, type RpcRequirements, type RpcServer } from '../rpc/index.js'
import type { ServerPool } from './server-pool.js'

/*
 * Prepared queries in a client agent's DNS: the server's RPC handler, and the client's resolver with its outage cache.
 */

const method = 'query/resolve'

/** Maximum instances per response; more than fit in a DNS answer. */
const maxInstances = 4096

type LocalQueries = ReturnType<typeof preparedQueries>
type QueryResolution = Awaited<ReturnType<LocalQueries['resolve']>>
type QueryClient = Parameters<LocalQueries['resolve']>[1]

const queryAccess: RpcRequirements = {
  from: 'agents',
  requires: { checkedByHandler: 'results are filtered by the token of the caller or of the query' },
  filtersBy: ['node', 'service'],
  rejectDuringFailover: true,
  isLookup: true,
}

/**
 * Runs prepared queries for client agents. `queriesOf` returns the queries with `_agent` bound to the given node and
 * with results filtered for the caller. In the response, `ordered` means sorted nearest first, and `isParent` that the
 * name is no query itself but the DNS parent of a query's dotted name.
 */
export function registerQueryHandler(
  server: Pick<RpcServer, 'handle'>,
  queriesOf: (nodeName: string, caller: Caller) => LocalQueries,
): void {
  server.handle(method, queryAccess, async (body, { authorize }) => {
    const request = new MessageReader(body, 'a prepared query request')
    const client = request.object('client')
    const found = await queriesOf(request.text('agent'), await authorize()).resolve(request.text('name'), {
      address: client.text('address'),
      subnet: client.optionalText('subnet'),
      withCritical: client.has('withCritical') && client.flag('withCritical'),
      withAllCritical: client.has('withAllCritical') && client.flag('withAllCritical'),
    })
    return found === undefined
      ? { found: false }
      : {
          found: true,
          ordered: found.ordered === true,
          ...(found.isParent === true && { isParent: true }),
          ...(found.isIncomplete === true && { isIncomplete: true }),
          ...(found.ttl !== undefined && { ttl: found.ttl }),
          ...(found.datacenter !== undefined && { datacenter: found.datacenter }),
          instances: found.instances.slice(0, maxInstances),
          ...(found.critical && { critical: found.critical.slice(0, maxInstances) }),
        }
  })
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
  const { pool, token, mayUseCache, clock } = deps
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
      const fetched = { result: await fetchResult(deps, name, client), at: clock.monotonic() }
      cache.delete(key)
      if (fetched.result !== undefined) cache.set(key, fetched, JSON.stringify(fetched.result).length)
      return fetched
    } catch (error) {
      if (errorCode(error)?.startsWith('ACL_') === true) cache.clear()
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

async function fetchResult(
  { pool, nodeName, token }: ClientQueriesDeps,
  name: string,
  client: QueryClient,
): Promise<QueryResolution> {
  const response = new MessageReader(
    await pool.call(
      method,
      { name, agent: nodeName, client },
      { timeout: 2000, mayRetry: true, token: token(), isForApplication: true },
    ),
    'a prepared query result',
  )
  if (!response.flag('found')) return undefined
  const datacenter = response.optionalText('datacenter')
  return {
    instances: response.list('instances', maxInstances, readInstance),
    ordered: response.flag('ordered'),
    ttl: response.has('ttl') ? (response.number('ttl') as Duration) : undefined,
    ...(datacenter !== undefined && { datacenter }),
    ...(response.has('isParent') && { isParent: response.flag('isParent') }),
    ...(response.has('isIncomplete') && { isIncomplete: response.flag('isIncomplete') }),
    ...(response.has('critical') && { critical: response.list('critical', maxInstances, readInstance) }),
  }
}

/**
 * Checks only the outline: the instance comes from the store of a server in the same cluster.
 * @throws MusterError CLUSTER_MESSAGE
 */
function readInstance(value: unknown): Instance {
  const { node, service, checks } = value as Partial<Instance>
  if (typeof node !== 'object' || typeof service !== 'object' || !Array.isArray(checks))
    throw new MusterError('CLUSTER_MESSAGE', 'an instance is missing its node, service or checks')
  return value as Instance
}
