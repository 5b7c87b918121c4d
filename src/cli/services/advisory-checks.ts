import type { ApiQuery } from '../../api-client/types.js'
import { mapConcurrently } from '../../lib/async/map-concurrently.js'
import { count } from '../../lib/text/count.js'
import type { CheckJson } from '../../model/api/catalog.js'
import type { FleetStatus } from '../../model/fleet-status.js'
import type { ApiClient } from '../api/client.js'
import type { Io } from '../output/io.js'

const maxAgents = 50
const concurrency = 16
const timeoutMs = 3000

/** Returns undefined if there is no result in time, or if the agent lacks the route. */
const tryGet = <Body>(client: ApiClient, path: string, query: ApiQuery): Promise<Body | undefined> =>
  client.get<Body>(path, query, AbortSignal.timeout(timeoutMs)).catch(() => undefined)

/** Reads the failing advisory checks from the agents that report any. Warns about the agents that it has not read. */
export async function readFailingAdvisoryChecks(
  client: ApiClient,
  filter: string | undefined,
  io: Io,
): Promise<readonly CheckJson[]> {
  const { Problems = [] } = (await tryGet<FleetStatus>(client, '/v1/status/fleet', {})) ?? {}
  const nodes = [...new Set(Problems.flatMap(({ Code, Nodes }) => (Code === 'advisory-failing' ? Nodes : [])))]
  const lists = await mapConcurrently(nodes.slice(0, maxAgents), concurrency, node =>
    tryGet<readonly CheckJson[]>(client, '/v1/agent/advisory-checks', { node, filter }),
  )
  const unread = nodes.filter((_, index) => lists[index] === undefined)
  if (unread.length > 0)
    io.err(
      `The advisory checks of ${count(unread.length, 'agent')} are missing; "muster status" names those that fail.\n`,
    )
  return lists.flatMap(list => list ?? []).filter(({ Status }) => Status !== 'passing')
}
