import { mergeRefusals, type Refusals, type RefusalsByHolder } from '../../acl/index.js'
import type { MemberRecord } from '../../catalog/index.js'
import type { Clock } from '../../common/clock.js'
import type { RpcClient } from '../../rpc/index.js'
import { lanAddress } from '../addresses.js'
import { readHolders, refusalMethods } from './refusal-messages.js'

/** ACL denials on all agents of a datacenter in the last hour. */
export interface GatheredRefusals {
  readonly refused: RefusalsByHolder
  /** Names of the servers that did not respond. */
  readonly unanswered: readonly string[]
}

export interface GatherParts {
  readonly own: Pick<Refusals, 'recent'>
  /**
   * All servers of the datacenter, including this one, from the records they wrote themselves: any agent can claim to
   * be a server.
   */
  readonly servers: () => readonly Pick<MemberRecord, 'info' | 'state'>[]
  /** This server's ID. */
  readonly id: string
  readonly rpc: Pick<RpcClient, 'call'>
  readonly clock: Clock
}

/** Per-server timeout in ms. Short because a user is waiting. */
const timeoutMs = 2000

/**
 * Merges the denials known to all servers, including those reported by their client agents.
 * @param accessor the token to query, or undefined for all tokens
 */
export async function gatherRefusals(
  { own, servers, id, rpc, clock }: GatherParts,
  accessor: string | undefined,
): Promise<GatheredRefusals> {
  const unanswered: string[] = []
  const ask = async ({ info, state }: Pick<MemberRecord, 'info' | 'state'>): Promise<RefusalsByHolder> => {
    try {
      if (state !== 'failed') {
        const body = accessor === undefined ? {} : { accessor }
        const answer = await rpc.call(lanAddress(info), refusalMethods.list, body, { timeout: timeoutMs })
        return readHolders(answer, clock.now())
      }
    } catch {
      // The caller does not need the cause: it affects every request to that server.
    }
    unanswered.push(info.name)
    return new Map()
  }
  const others = servers().filter(({ info, state }) => info.id !== id && state !== 'left')
  const lists = await Promise.all(others.map(ask))
  const refused = mergeRefusals([own.recent(), ...lists], () => clock.now())
  return {
    refused: accessor === undefined ? refused : new Map([...refused].filter(([holder]) => holder === accessor)),
    unanswered: unanswered.sort(),
  }
}
