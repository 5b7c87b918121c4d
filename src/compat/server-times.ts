import type { CatalogWrites } from '../catalog/index.js'
import { openToAgents } from '../cluster/rpc-requirements.js'
import type { Clock } from '../lib/async/clock.js'
import type { RpcServer } from '../cluster/rpc/index.js'

/**
 * Serves `server/times`, which returns how many milliseconds a read barrier takes. Client agents of release 690de368
 * call it to choose a server.
 */
export function registerServerTimes(server: RpcServer, catalog: Pick<CatalogWrites, 'barrier'>, clock: Clock): void {
  server.handle('server/times', openToAgents, async () => {
    const startedAt = clock.monotonic()
    await catalog.barrier()
    return { barrier: clock.monotonic() - startedAt }
  })
}
