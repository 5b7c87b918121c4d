import type { Clock } from '../lib/async/clock.js'
import { hedged } from '../lib/async/hedged.js'
import { isUnreachable, MessageReader, type RpcClient, type RpcServer } from './rpc/index.js'
import { openToAgents } from './rpc-requirements.js'
import { fixedTimings, shortestTimings } from './timings.js'

/*
 * The age of a server's data is the time since it was last known to be current; 0 while the server is in contact with a
 * majority. Agents query it to avoid a server that is cut off from the others.
 */

const method = 'server/age'

/** JSON has no Infinity. */
export const encodeAge = (age: number): number => Math.min(Math.round(age), Number.MAX_SAFE_INTEGER)

/**
 * Registers the RPC that reports how old a server's data is.
 * @param ageOf returns the milliseconds since the data of a datacenter, '' for the local one, was known to be current
 */
export function registerAgeHandler(server: RpcServer, ageOf: (datacenter: string) => number): void {
  server.handle(method, { ...openToAgents, wan: true }, body =>
    Promise.resolve({ age: encodeAge(ageOf(new MessageReader(body, 'an age request').text('datacenter'))) }),
  )
}

export interface AgeQuery {
  readonly rpc: Pick<RpcClient, 'call'>
  readonly clock: Clock
  /** The datacenter of the data, if it is not the server's own. */
  readonly datacenter?: string
}

/** Checks whether a server's data is current. An older server cannot report that, and counts as current. */
export async function serverState(
  { rpc, datacenter = '' }: AgeQuery,
  address: string,
): Promise<'current' | 'stale' | 'unreachable'> {
  try {
    const response = await rpc.call(address, method, { datacenter }, { timeout: shortestTimings.slowMs })
    return new MessageReader(response, "a server's age").number('age') < fixedTimings.staleAfterMs ? 'current' : 'stale'
  } catch (error) {
    return isUnreachable(error) ? 'unreachable' : 'current'
  }
}

/** Returns the first server whose data is current, if any, and whether any server responded. */
export async function findCurrentServer(
  query: AgeQuery,
  addresses: readonly string[],
): Promise<{ readonly current: string | undefined; readonly anyResponded: boolean }> {
  let anyResponded = false
  const attempt = async (address: string): Promise<string | undefined> => {
    const state = await serverState(query, address)
    anyResponded ||= state !== 'unreachable'
    return state === 'current' ? address : undefined
  }
  const current = await hedged(addresses, attempt, { clock: query.clock, delay: fixedTimings.hedgeMs })
  return { current, anyResponded }
}
