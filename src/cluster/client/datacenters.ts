import type { ServerPool } from './server-pool.js'
import { MessageReader, type RpcServer } from '../rpc/index.js'
import { openRpc } from '../rpc-requirements.js'
import { viewMethods } from './views/view-messages.js'

/** Far above any real federation. */
const maxDatacenters = 1024

/** Registers the RPC that lists the other datacenters whose views client agents can request. */
export function registerDatacenters(server: RpcServer, others: () => readonly string[]): void {
  server.handle(viewMethods.datacenters, openRpc, () =>
    Promise.resolve({ datacenters: others().slice(0, maxDatacenters) }),
  )
}

/** Returns the other datacenters known to a server, in lowercase. Rejects if no server responds. */
export async function fetchDatacenters(pool: ServerPool): Promise<readonly string[]> {
  const response = new MessageReader(
    await pool.call(viewMethods.datacenters, {}, { timeout: 2000, mayRepeat: true }),
    'a list of datacenters',
  )
  return response.list('datacenters', maxDatacenters, name => String(name).toLowerCase())
}
