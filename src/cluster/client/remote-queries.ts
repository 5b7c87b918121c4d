import type { preparedQueries, Instance } from '../../catalog/index.js'
import type { Caller } from '../../acl/model/access.js'
import { MusterError } from '../../lib/errors.js'
import type { Duration } from '../../lib/time/duration.js'
import { MessageReader, type RpcRequirements, type RpcServer } from '../rpc/index.js'
import type { ServerPool } from './server-pool.js'

const method = 'query/resolve'

/** Maximum instances per response; more than fit in a DNS answer. */
const maxInstances = 4096

type LocalQueries = ReturnType<typeof preparedQueries>
type Resolved = Awaited<ReturnType<LocalQueries['resolve']>>
type Client = Parameters<LocalQueries['resolve']>[1]

const queryAccess: RpcRequirements = {
  from: 'agents',
  needs: { decidedInside: 'results are filtered by the token of the caller or of the query' },
  shows: ['node', 'service'],
  anyServer: true,
}

/**
 * Runs prepared queries for client agents. `queriesOf` returns the queries with `_agent` bound to the given node and
 * with results filtered for the caller.
 */
export function registerQueryHandler(
  server: RpcServer,
  queriesOf: (nodeName: string, caller: Caller) => LocalQueries,
): void {
  server.handle(method, queryAccess, async (body, { who }) => {
    const request = new MessageReader(body, 'a prepared query request')
    const client = request.object('client')
    const found = await queriesOf(request.text('agent'), await who()).resolve(request.text('name'), {
      address: client.text('address'),
      subnet: client.optionalText('subnet'),
    })
    return found === undefined
      ? { found: false }
      : {
          found: true,
          ordered: found.ordered,
          ...(found.ttl !== undefined && { ttl: found.ttl }),
          ...(found.datacenter !== undefined && { datacenter: found.datacenter }),
          instances: found.instances.slice(0, maxInstances),
        }
  })
}

/**
 * Resolves prepared queries for a client agent's DNS server, with one RPC per lookup. Rejects if no server responds.
 * @param token returns the token to run the queries with
 */
export function remoteQueries(
  pool: ServerPool,
  nodeName: string,
  token: () => string,
): { resolve(nameOrId: string, client: Client): Promise<Resolved> } {
  return {
    resolve: async (name, client) => {
      const response = new MessageReader(
        await pool.call(method, { name, agent: nodeName, client }, { timeout: 2000, mayRepeat: true, token: token() }),
        'a prepared query result',
      )
      if (!response.flag('found')) return undefined
      const datacenter = response.optionalText('datacenter')
      return {
        instances: response.list('instances', maxInstances, readInstance),
        ordered: response.flag('ordered'),
        ttl: response.has('ttl') ? (response.number('ttl') as Duration) : undefined,
        ...(datacenter !== undefined && { datacenter }),
      }
    },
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
