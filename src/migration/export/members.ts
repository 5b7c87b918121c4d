import { withTimeout } from '../../lib/async/with-timeout.js'
import { text } from '../../lib/json/lenient.js'
import { errorCode, errorMessage } from '../../lib/errors.js'
import { noNodesError, putToConsul, queryConsul, rowsOf, type ConsulApi } from '../mirror/consul-client.js'
import type { ExportInput } from './plan.js'
import { meansUnknownMember } from '../../model/api/error-texts.js'

/** Serf's numbers for alive and leaving. */
const runningStatuses: readonly unknown[] = [1, 2]
/** Consul prunes at once, but responds only when gossip has spread that. */
const pruneWaitMs = 1000

/**
 * Reads Consul's gossip members.
 * @throws MusterError MIRROR_REFUSED, MIRROR_UNREACHABLE
 */
export async function readMembers(api: ConsulApi, closed: AbortSignal): Promise<ExportInput['members']> {
  const rows = await rowsOf(await queryConsul(api, '/v1/agent/members', 0, closed))
  if (rows.length === 0) throw noNodesError(api)
  return new Map(
    rows.map(({ Name, Status }) => [
      text(Name).toLowerCase(),
      { name: text(Name), isRunning: runningStatuses.includes(Status) },
    ]),
  )
}

/** Removes a member that has left or failed from Consul's gossip pool. Resolves with the reason of a rejection. */
export async function pruneMember(api: ConsulApi, name: string, closed: AbortSignal): Promise<string | undefined> {
  const path = `/v1/agent/force-leave/${encodeURIComponent(name)}?prune`
  try {
    await withTimeout(closed, pruneWaitMs, limited => putToConsul(api, path, undefined, limited))
    return undefined
  } catch (error) {
    const reason = errorMessage(error)
    return errorCode(error) === 'MIRROR_UNREACHABLE' || meansUnknownMember(reason) ? undefined : reason
  }
}
