import { putWanServer, removeWanServer, type CatalogReads, type CatalogWrites } from '../../catalog/index.js'
import { systemClock } from '../../lib/async/clock.js'
import { milliseconds, type Duration } from '../../lib/time/duration.js'
import { pause } from '../../lib/async/pause.js'
import { untilClosed } from '../../lib/async/until-closed.js'
import type { ServerInfo } from '../types.js'
import type { WanServerStore } from './types.js'

/** Duration of each blocking wait, in ms. */
const waitMs = 600_000

/**
 * Persists the list of other datacenters' servers in this datacenter's catalog, one expiring record per server, so that
 * all local servers share the list and still have it after a restart.
 * @param recordTtl TTL of a record: an unresponsive server is forgotten after this time
 */
export function catalogServerStore(
  catalog: CatalogReads & Pick<CatalogWrites, 'execute'>,
  recordTtl: Duration,
): WanServerStore {
  const ttl = milliseconds(Math.max(recordTtl, 60_000))
  return {
    servers: () =>
      catalog.wanServers
        .all()
        .filter(({ info }) => info.server)
        .map(({ info }) => serverOf(info)),
    watch: listener => untilClosed(closed => watchServers(catalog, listener, closed)),
    put: async server => {
      await catalog.execute(putWanServer(server, { ttl }))
    },
    renew: async server => {
      await catalog.execute(putWanServer(server, { ttl, renew: true }))
    },
    remove: async server => {
      await catalog.execute(removeWanServer(server.datacenter, server.id))
    },
  }
}

const serverCache = new WeakMap<object, ServerInfo>()

/** Returns the same object for the same record, so that writes can be detected by identity. */
function serverOf(info: Omit<ServerInfo, 'server'> & { readonly server: boolean }): ServerInfo {
  const known = serverCache.get(info)
  if (known !== undefined) return known
  const server: ServerInfo = { ...info, server: true }
  serverCache.set(info, server)
  return server
}

async function watchServers(catalog: CatalogReads, listener: () => void, closed: AbortSignal): Promise<void> {
  const topic = catalog.wanServers.topics.all()
  for (let seen = topic.index; !closed.aborted;) {
    const hasChanged = await catalog.wait(topic, seen, waitMs, closed)
    if (closed.aborted) return
    if (hasChanged) {
      seen = topic.index
      listener()
    } else {
      // Waits return immediately on a closed catalog.
      await pause(systemClock, 1000, closed)
    }
  }
}
