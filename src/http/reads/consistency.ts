import type { RouteDeps } from '../deps.js'
import type { ApiRequest } from '../route.js'
import { readOptionsOf } from './read-options.js'

/**
 * Applies the consistency mode to a read that catches up with the leader by itself unless it is `stale`. For
 * `?consistent`, first confirms with a quorum that this server is up to date.
 * @throws MusterError 400 for invalid parameters, STORE_NO_LEADER
 */
export async function applyConsistency(deps: RouteDeps, request: ApiRequest): Promise<{ readonly stale: boolean }> {
  const { consistency } = readOptionsOf(deps, request)
  if (consistency === 'consistent') await deps.catalog.barrier({ requireQuorum: true })
  return { stale: consistency === 'stale' }
}
