import { ResultFilter } from '../../acl/policy/index.js'
import {
  readInstances,
  readServiceQuery,
  selectForQuery,
  type CatalogReads,
  type RemoteDatacenters,
} from '../../catalog/index.js'
import { errorMessage } from '../../lib/errors.js'
import { fieldsOf } from '../../lib/data/plain-data.js'
import type { Logger } from '../../lib/telemetry/index.js'
import type { RpcClient, RpcServer } from '../rpc/index.js'
import { methods } from './wan-messages.js'
import type { Routes } from './routes.js'

interface RemoteQueriesDeps {
  readonly server: RpcServer
  readonly client: RpcClient
  readonly routes: Routes
  readonly catalog: CatalogReads & { barrier(): Promise<void> }
  /** Names of the other datacenters, nearest first. */
  readonly nearest: () => readonly string[]
  readonly random: () => number
  readonly log: Logger
}

/** Timeout per datacenter in ms. The client waits for every datacenter that is tried. */
const timeoutMs = 3000
const queryLimit = 64 * 1024
const queryResources = ['node', 'service'] as const

/** Runs prepared queries across datacenters: serves requests from other datacenters and sends this one's. */
export function remoteQueries({
  server,
  client,
  routes,
  catalog,
  nearest,
  random,
  log,
}: RemoteQueriesDeps): RemoteDatacenters {
  server.handle(
    methods.query,
    {
      from: 'servers',
      needs: { decidedInside: 'results are filtered by the permissions of the caller' },
      shows: queryResources,
      wan: true,
      bodyLimit: queryLimit,
    },
    async (body, { who }) => {
      const { query, limit } = fieldsOf(body)
      const wanted = readServiceQuery(query)
      await catalog.barrier()
      const aclFilter = ResultFilter.of(await who(), queryResources)
      const found = aclFilter.of(selectForQuery(catalog, wanted, random), ({ node, service }) =>
        aclFilter.canReadInstance(node.node, service.name),
      )
      return typeof limit === 'number' && limit > 0 ? found.slice(0, limit) : found
    },
  )
  return {
    nearest,
    remote: async (datacenter, query, limit, token) => {
      try {
        const response = await routes.first(datacenter, async address => ({
          found: await client.call(address, methods.query, { query, limit }, { timeout: timeoutMs, token }),
        }))
        return response === undefined ? undefined : readInstances(response.found)
      } catch (error) {
        log.warn('failed to run a prepared query in another datacenter', {
          datacenter,
          error: errorMessage(error),
        })
        return undefined
      }
    },
  }
}
