import type { CatalogWrites } from '../../catalog/index.js'
import type { Clock } from '../../common/clock.js'
import { MessageReader, type RpcClient, type RpcServer } from '../../rpc/index.js'
import { openRpc } from '../call-terms.js'

/** How long a server takes, as a client agent sees it, in milliseconds. */
export interface ServerTimes {
  /** There and back. */
  readonly roundTrip: number
  /** The same with the barrier that a read with default consistency passes there. */
  readonly read: number
}

const method = 'server/times'

/** A server that takes longer is no candidate for the fastest. */
const timeoutMs = 1000

/** Has a server answer {@link measureServer}: it passes a barrier, and says how long that took. */
export function answerServerTimes(server: RpcServer, catalog: Pick<CatalogWrites, 'barrier'>, clock: Clock): void {
  server.handle(method, openRpc, async () => {
    const begun = clock.monotonic()
    await catalog.barrier()
    return { barrier: clock.monotonic() - begun }
  })
}

/** Measures a server with one call. Rejects when it cannot be reached, has no leader, or does not know the call. */
export async function measureServer(rpc: RpcClient, address: string, clock: Clock): Promise<ServerTimes> {
  const begun = clock.monotonic()
  const answer = await rpc.call(address, method, {}, { timeout: timeoutMs })
  const read = clock.monotonic() - begun
  return { roundTrip: Math.max(0, read - new MessageReader(answer, 'the times of a server').number('barrier')), read }
}
