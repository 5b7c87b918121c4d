import type { Clock } from '../lib/async/clock.js'
import { hedged } from '../lib/async/hedged.js'
import { number, object } from '../lib/json/decoders.js'
import { isTimeout, isUnreachable, RpcMethod, text, type RpcClient, type RpcServer } from './rpc/index.js'
import { openToAgents } from './rpc-requirements.js'
import { fixedTimings } from './timings.js'

/*
 * The age of a server's data is the time since it was last known to be current; 0 while the server is in contact with a
 * majority. Agents query it to avoid a server that is cut off from the others.
 */

const method = new RpcMethod('server/age', object({ datacenter: text }), object({ age: number }))

/** JSON has no Infinity. */
export const encodeAge = (age: number): number => Math.min(Math.round(age), Number.MAX_SAFE_INTEGER)

/** Whether an age, which may have been encoded, means that the data has never been current. */
export const isNeverCurrent = (age: number): boolean => age > Number.MAX_SAFE_INTEGER / 2

/**
 * Registers the RPC that reports how old a server's data is.
 * @param ageOf returns the milliseconds since the data of a datacenter, '' for the local one, was known to be current
 */
export function registerAgeHandler(server: RpcServer, ageOf: (datacenter: string) => number): void {
  method.handle(server, { ...openToAgents, wan: true }, ({ datacenter }) => ({ age: encodeAge(ageOf(datacenter)) }))
}

export interface AgeQuery {
  readonly rpc: Pick<RpcClient, 'call' | 'health' | 'timings'>
  readonly clock: Clock
  /** The datacenter of the data, if it is not the server's own. */
  readonly datacenter?: string
}

/** Checks that a server responds in time with current data. An older one reports no age, and counts as current. */
export async function checkServer(
  { rpc, datacenter = '' }: AgeQuery,
  address: string,
): Promise<'current' | 'stale' | 'slow' | 'unreachable'> {
  try {
    const { age } = await method.call(rpc, address, { datacenter }, { timeout: rpc.timings.slowMs })
    const hasQuorum = age < fixedTimings.staleAfterMs
    if (datacenter === '') rpc.health(address).hasQuorum = hasQuorum
    return hasQuorum && !rpc.health(address).isRedirecting ? 'current' : 'stale'
  } catch (error) {
    return isTimeout(error) ? 'slow' : isUnreachable(error) ? 'unreachable' : 'current'
  }
}

export const isCurrent = async (query: AgeQuery, address: string): Promise<boolean> =>
  (await checkServer(query, address)) === 'current'

/** Returns the first server whose data is current, if any. */
export function findCurrentServer(query: AgeQuery, addresses: readonly string[]): Promise<string | undefined> {
  const attempt = async (address: string) => ((await isCurrent(query, address)) ? address : undefined)
  return hedged(addresses, attempt, { clock: query.clock, delay: query.rpc.timings.hedgeMs })
}
