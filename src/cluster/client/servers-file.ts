import path from 'node:path'
import type { Clock, Timer } from '../../lib/async/clock.js'
import { replaceFile } from '../../lib/fs/durable-files.js'
import { errorMessage } from '../../lib/errors.js'
import { readSmallFile } from '../../lib/fs/small-files.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { readServer } from '../server-messages.js'
import type { ServerInfo } from '../types.js'

/** Persists a client agent's known servers in its data directory, so that it can rejoin after a restart. */
export interface ServersFile {
  /** Returns an empty list if the file is missing or unreadable. Read errors are logged. */
  read(): Promise<readonly ServerInfo[]>
  /** Writes in the background. Failures are logged and retried. */
  write(servers: readonly ServerInfo[]): void
  /** Waits for pending writes. */
  close(): Promise<void>
}

/** Delay before retrying a failed write, in ms. */
const retryMs = 10_000

/** Uses `known-servers.json` in `directory`. */
export function serversFile(directory: string, clock: Clock, log: Logger): ServersFile {
  const file = path.join(directory, 'known-servers.json')
  let writing: Promise<void> = Promise.resolve()
  let next: readonly ServerInfo[] | undefined
  let isFailing = false
  let retry: Timer | undefined
  const writeNext = async (): Promise<void> => {
    const servers = next
    next = undefined
    if (servers === undefined) return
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
          write(servers)
        })
    }
  }
  const write = (servers: readonly ServerInfo[]): void => {
    retry?.cancel()
    const waiting = next !== undefined
    next = servers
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

function readServers(file: string, log: Logger): readonly ServerInfo[] {
  try {
    const list: unknown = JSON.parse(readSmallFile(file) ?? '[]')
    return Array.isArray(list) ? list.map(readServer) : []
  } catch (error) {
    log.warn('failed to read the known servers file', { file, error: errorMessage(error) })
    return []
  }
}
