import type { Clock, Timer } from '../../lib/async/clock.js'
import { errorMessage } from '../../lib/errors.js'
import type { Logger } from '../../lib/telemetry/index.js'
import type { ServerInfo } from '../types.js'
import type { KnownServer, KnownServers } from './known-servers.js'
import type { WanServerStore } from './types.js'

/** Delay in ms before retrying failed writes, for example while there is no leader. */
const retryMs = 5000

interface ServerStoreSyncDeps {
  readonly store: WanServerStore
  readonly known: KnownServers
  /** Checks whether a server is alive. */
  readonly respondsToPing: (server: KnownServer) => Promise<boolean>
  /** Whether a server belongs to another datacenter. Local servers are members and need no record. */
  readonly isForeign: (server: ServerInfo) => boolean
  /** Renewal interval for the record of a live server, in ms. */
  readonly renewEvery: number
  readonly clock: Clock
  readonly random: () => number
  readonly log: Logger
}

/**
 * Synchronizes this server's in-memory list of other datacenters' servers (`known`) with their persisted records
 * (`store`), in both directions. All servers of this datacenter share those records, which expire unless renewed.
 */
export class ServerStoreSync {
  readonly #deps: ServerStoreSyncDeps
  readonly #pendingWrites = new Map<string, () => Promise<void>>()
  /** When each record was last seen or written, for scheduling renewals. */
  readonly #refreshedAt = new Map<string, number>()
  /** The stored records by node ID, as last read; undefined before the first read. */
  #recorded: ReadonlyMap<string, ServerInfo> | undefined
  #subscription: { close(): void } | undefined
  #timer: Timer | undefined
  #writing = false
  #closed = false

  constructor(deps: ServerStoreSyncDeps) {
    this.#deps = deps
  }

  /** Loads the stored records into `known`, now and after each change. */
  start(): void {
    this.#closed = false
    this.#read()
    this.#subscription = this.#deps.store.watch(() => {
      this.#read()
    })
  }

  close(): void {
    this.#closed = true
    this.#subscription?.close()
    this.#timer?.cancel()
  }

  /** Writes a server's record in the background, with retries. Ignores servers of this datacenter. */
  persist(server: ServerInfo): void {
    if (this.#deps.isForeign(server)) this.#write(server.id, () => this.#deps.store.put(server))
  }

  /** Removes a server's record in the same way. The server stays in `known`. */
  drop(server: ServerInfo): void {
    if (this.#deps.isForeign(server)) this.#write(server.id, () => this.#deps.store.remove(server))
  }

  /** Renews the records of live servers that are due. */
  renew(): void {
    const { clock, store, known, random, renewEvery } = this.#deps
    const now = clock.monotonic()
    for (const { info, status } of known.all()) {
      const since = this.#refreshedAt.get(info.id)
      if (status !== 'alive' || since === undefined || now - since < renewEvery) continue
      // Jitter, so that one server of the datacenter renews the record and the others see the result.
      this.#refreshedAt.set(info.id, now - (renewEvery * random()) / 2)
      this.#write(info.id, () => store.renew(info))
    }
  }

  /**
   * Loads the records. A missing one was removed by another local server, because the remote server left or was
   * unresponsive for a long time.
   */
  #read(): void {
    const { clock, store, known, isForeign, random, renewEvery } = this.#deps
    const now = clock.monotonic()
    const recorded = new Map(
      store
        .servers()
        .filter(isForeign)
        .map(server => [server.id, server]),
    )
    for (const server of recorded.values()) {
      // At startup the age of the records is unknown.
      if (this.#recorded === undefined) this.#refreshedAt.set(server.id, now - renewEvery * random())
      else if (this.#recorded.get(server.id) !== server) this.#refreshedAt.set(server.id, now)
      known.applyUpdate(server, 'store', now)
    }
    for (const id of this.#recorded?.keys() ?? []) {
      if (recorded.has(id)) continue
      this.#refreshedAt.delete(id)
      const removed = known.get(id)
      if (removed !== undefined) void this.#onRecordRemoved(removed)
    }
    this.#recorded = recorded
  }

  /** Forgets a failed server. Pings one that seems alive, then restores its record or marks it as left. */
  async #onRecordRemoved(server: KnownServer): Promise<void> {
    const { clock, respondsToPing, known } = this.#deps
    if (server.status === 'failed') known.forget(server.info.id)
    if (server.status !== 'alive') return
    if (await respondsToPing(server)) this.persist(server.info)
    else known.setStatus(server, 'left', clock.monotonic())
  }

  #write(id: string, write: () => Promise<void>): void {
    this.#pendingWrites.set(id, write)
    if (!this.#writing && this.#timer === undefined) void this.#flush()
  }

  async #flush(): Promise<void> {
    const { clock, log } = this.#deps
    this.#writing = true
    try {
      for (const [id, write] of this.#pendingWrites) {
        if (this.#closed) return
        await write()
        if (this.#pendingWrites.get(id) === write) this.#pendingWrites.delete(id)
      }
    } catch (error) {
      log.debug('failed to persist the servers of other datacenters', { error: errorMessage(error) })
    } finally {
      this.#writing = false
    }
    if (this.#pendingWrites.size === 0 || this.#closed) return
    this.#timer = clock.after(retryMs, () => {
      this.#timer = undefined
      void this.#flush()
    })
  }
}
