import { mergeDenials, type DenialTracker, type DenialsByAccessor } from '../../policy/index.js'
import type { MemberRecord } from '../../catalog/index.js'
import type { Clock } from '../../lib/async/clock.js'
import type { RpcClient } from '../rpc/index.js'
import { lanAddress } from '../addresses.js'
import { denialMethods, fromSentDenials } from './denial-messages.js'

/** ACL denials on all agents of a datacenter in the last hour. */
export interface CollectedDenials {
  readonly denials: DenialsByAccessor
  /** Names of the servers that did not respond. */
  readonly unresponsive: readonly string[]
}

export interface CollectDenialsDeps {
  readonly local: Pick<DenialTracker, 'recent'>
  /**
   * All servers of the datacenter, including this one, from the records they wrote themselves: any agent can claim to
   * be a server.
   */
  readonly servers: () => readonly Pick<MemberRecord, 'info' | 'state'>[]
  readonly id: string
  readonly rpc: Pick<RpcClient, 'call'>
  readonly clock: Clock
}

/** Per-server timeout in ms. Short because a user is waiting. */
const timeoutMs = 2000

/**
 * Merges the ACL denials (requests rejected for lack of a permission) known to all servers, including those reported by
 * their client agents.
 * @param accessor the accessor ID of the token to query, or undefined for all tokens
 */
export async function collectDenials(
  { local, servers, id, rpc, clock }: CollectDenialsDeps,
  accessor: string | undefined,
): Promise<CollectedDenials> {
  const unresponsive: string[] = []
  const fetchDenials = async ({ info, state }: Pick<MemberRecord, 'info' | 'state'>): Promise<DenialsByAccessor> => {
    try {
      if (state !== 'failed') {
        const { holders } = await denialMethods.list.call(rpc, lanAddress(info), { accessor }, { timeout: timeoutMs })
        return new Map(holders.map(holder => [holder.accessor, fromSentDenials(holder.denials, clock.now())]))
      }
    } catch {
      // The server is listed as unresponsive below, whatever the cause.
    }
    unresponsive.push(info.name)
    return new Map()
  }
  const others = servers().filter(({ info, state }) => info.id !== id && state !== 'left')
  const lists = await Promise.all(others.map(fetchDenials))
  const denials = mergeDenials([local.recent(), ...lists], () => clock.now())
  return {
    denials: accessor === undefined ? denials : new Map([...denials].filter(([holder]) => holder === accessor)),
    unresponsive: unresponsive.sort(),
  }
}
