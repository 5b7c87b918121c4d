import path from 'node:path'
import type { Clock, Timer } from '../../lib/async/clock.js'
import { replaceFile } from '../../lib/fs/durable-files.js'
import { fieldsOf } from '../../lib/data/plain-data.js'
import { errorMessage } from '../../lib/errors.js'
import { readSmallFile } from '../../lib/fs/small-files.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { isUuid } from '../../lib/text/uuid.js'
import { list } from '../../lib/json/decoders.js'
import { shortestTimings } from '../timings.js'
import type { ServerInfo } from '../types.js'
import { serverInfo } from '../agent-info.js'
import { readMessage } from '../rpc/index.js'

export interface KnownCluster {
  readonly servers: readonly ServerInfo[]
  /** The last lease, so that an agent that starts during an outage has the timings of its cluster's size. */
  readonly leaseMs: number | undefined
  readonly clusterId?: string | undefined
}

/** Persists a client agent's known servers in its data directory, so that it can rejoin after a restart. */
export interface ServersFile {
  /** Returns no servers if the file is missing or unreadable. Read errors are logged. */
  read(): Promise<KnownCluster>
  /** Writes in the background. Failures are logged and retried. */
  write(cluster: KnownCluster): void
  /** Waits for pending writes. */
  close(): Promise<void>
}

/** Delay before retrying a failed write, in ms. */
const retryMs = 10_000

/** Uses `known-servers.json` in `directory`. */
export function serversFile(directory: string, clock: Clock, log: Logger): ServersFile {
  const file = path.join(directory, 'known-servers.json')
  let writing: Promise<void> = Promise.resolve()
  let next: KnownCluster | undefined
  let isFailing = false
  let retry: Timer | undefined
  const writeNext = async (): Promise<void> => {
    const cluster = next
    next = undefined
    if (cluster === undefined) return
    // The stored format is a list, so each entry repeats the lease and the cluster ID.
    const { leaseMs, clusterId } = cluster
    const servers = cluster.servers.map(server => ({ ...server, leaseMs, clusterId }))
    try {
      await replaceFile(file, `${JSON.stringify(servers, null, 2)}\n`)
      isFailing = false
    } catch (error) {
      if (!isFailing)
        log.warn('failed to persist the known servers; retrying', {
          file,
          error: errorMessage(error),
        })
      isFailing = true
      // A newer list, if one arrived meanwhile, replaces the retry.
      if (next === undefined)
        retry = clock.after(retryMs, () => {
          write(cluster)
        })
    }
  }
  const write = (cluster: KnownCluster): void => {
    retry?.cancel()
    const waiting = next !== undefined
    next = cluster
    if (!waiting) writing = writing.then(writeNext)
  }
  return {
    read: () => Promise.resolve(readServers(file, log)),
    write,
    close: async () => {
      await writing
      retry?.cancel()
    },
  }
}

function readServers(file: string, log: Logger): KnownCluster {
  try {
    const content: unknown = JSON.parse(readSmallFile(file) ?? '[]')
    const entries: readonly unknown[] = Array.isArray(content) ? content : []
    const { leaseMs, clusterId } = fieldsOf(entries[0])
    const isValid = typeof leaseMs === 'number' && leaseMs >= shortestTimings.leaseMs
    return {
      servers: readMessage('its content', list(serverInfo), entries),
      leaseMs: isValid ? leaseMs : undefined,
      ...(typeof clusterId === 'string' && isUuid(clusterId) && { clusterId }),
    }
  } catch (error) {
    log.warn('failed to read the known servers file', { file, error: errorMessage(error) })
    return { servers: [], leaseMs: undefined }
  }
}
