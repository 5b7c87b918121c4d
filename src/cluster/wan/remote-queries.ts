import { AclFilter } from '../../policy/index.js'
import { limited, selectForQuery, type Instance, type RemoteDatacenters } from '../../catalog/index.js'
import { isUnreachable } from '../rpc/index.js'
import type { FailoverFailures } from './failover-failures.js'
import { methods } from './wan-messages.js'
import type { Routes } from './routes.js'
import type { WanOptions } from './types.js'

interface WanQueriesDeps extends Pick<WanOptions, 'server' | 'client' | 'catalog' | 'clock' | 'random'> {
  readonly routes: Routes
  /** Names of the other datacenters, nearest first. */
  readonly datacenters: () => readonly string[]
  readonly failures: FailoverFailures
}

/** Timeout per server, in ms. */
const timeoutMs = 3000
const queryBodyLimit = 64 * 1024
const queryResources = ['node', 'service'] as const

/**
 * Implements prepared-query failover between datacenters. Registers the RPC that runs other datacenters' queries on the
 * local catalog, and returns the client side: `nearest` lists the other datacenters in failover order, and `remote`
 * runs a query in one of them, or resolves to undefined if none of its servers succeeds.
 */
export function wanQueries(deps: WanQueriesDeps): RemoteDatacenters {
  const { server, client, routes, catalog, datacenters, clock, random, failures } = deps
  methods.query.handle(
    server,
    {
      from: 'servers',
      requires: { checkedByHandler: 'results are filtered by the permissions of the caller' },
      filtersBy: queryResources,
      wan: true,
      isLookup: true,
      rejectDuringFailover: true,
      bodyLimit: queryBodyLimit,
    },
    async ({ query, limit }, { authorize }) => {
      await catalog.barrier()
      const aclFilter = AclFilter.of(await authorize(), queryResources)
      const found = aclFilter.of(selectForQuery(catalog, query, random), ({ node, service }) =>
        aclFilter.canReadInstance(node.node, service.name),
      )
      return limited(found, limit)
    },
  )
  const isDown = (datacenter: string): number => Number(routes.servers(datacenter)[0]?.status !== 'alive')
  return {
    clock,
    nearest: () => [...datacenters()].sort((a, b) => isDown(a) - isDown(b)),
    remote: async (datacenter, query, limit, token) => {
      let failure: unknown
      const send = async (address: string): Promise<readonly Instance[] | undefined> => {
        try {
          return await methods.query.call(client, address, { query, limit }, { timeout: timeoutMs, token })
        } catch (error) {
          if (isUnreachable(error)) throw error
          // Another server may succeed, for example if this one is cut off from its leader.
          failure = error
          return undefined
        }
      }
      const found = await routes.tryServers(datacenter, send, true)
      if (found === undefined) failures.onFailure(datacenter, token, failure)
      else failures.onSuccess(datacenter, token)
      return found
    },
  }
}
