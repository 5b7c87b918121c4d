import { randomUUID } from 'node:crypto'
import path from 'node:path'
import { initializeClusterId, type Catalog } from '../../catalog/index.js'
import { closingController } from '../../lib/async/closing-controller.js'
import { pause } from '../../lib/async/pause.js'
import { errorMessage } from '../../lib/errors.js'
import { replaceFileSync } from '../../lib/fs/durable-files.js'
import { readSmallFile } from '../../lib/fs/small-files.js'
import { DeduplicatingLog } from '../../lib/telemetry/index.js'
import { isUuid } from '../../lib/text/uuid.js'
import type { ClusterDeps } from './deps.js'

const checkIntervalMs = 1000

type ServerClusterIdDeps = Pick<ClusterDeps, 'clock' | 'log' | 'closers'> & {
  readonly rpc: Pick<ClusterDeps['rpc'], 'guard'>
  readonly settings: Pick<ClusterDeps['settings'], 'dataDir' | 'dev' | 'hasNoRole'>
}

/**
 * Provides a server's cluster ID to its guard. Any server creates the ID in the catalog, so a cluster from an earlier
 * release gets one with its first upgraded server. A copy in the data directory applies until the catalog is loaded,
 * which needs a quorum.
 */
export class ServerClusterId {
  readonly #deps: ServerClusterIdDeps
  readonly #catalog: Catalog
  readonly #file: string | undefined
  readonly #failures: DeduplicatingLog
  readonly #closed = closingController()
  /** What to store if the catalog has no ID. */
  #candidate: string = randomUUID()
  #persisted: string | undefined

  constructor(deps: ServerClusterIdDeps, catalog: Catalog) {
    const { dataDir, dev } = deps.settings
    this.#deps = deps
    this.#catalog = catalog
    this.#file = dev || dataDir === '' ? undefined : path.join(dataDir, 'cluster-id')
    this.#failures = new DeduplicatingLog(deps.log, deps.clock)
    const text = this.#file === undefined ? undefined : readSmallFile(this.#file)?.trim()
    this.#persisted = text !== undefined && isUuid(text) ? text : undefined
    deps.rpc.guard.setSource(() => this.#current())
    deps.closers.add('cluster ID', () => {
      this.#closed.abort()
    })
  }

  /** Resolves once a catalog that is already loaded has an ID, or the first attempt has failed. */
  async start(): Promise<void> {
    if (this.#catalog.loaded) await this.#update()
    void this.#run()
  }

  /** The ID, or else the one that this server would store. */
  get expected(): string {
    return this.#current() ?? this.#candidate
  }

  /** Stores an ID unless the catalog has one, even on a server that is unconfigured and alone. */
  async store(): Promise<void> {
    await this.#catalog.execute(initializeClusterId(this.#candidate))
  }

  #current(): string | undefined {
    if (!this.#catalog.loaded) return this.#persisted
    return this.#catalog.clusterId.get() ?? (this.#isUnconfigured ? this.#candidate : undefined)
  }

  /**
   * An unconfigured server stores no ID while it is alone. Installing the package starts such a server, so its ID would
   * end up in machine images, and all clusters built from one image would share it.
   */
  get #isUnconfigured(): boolean {
    return this.#deps.settings.hasNoRole || this.#deps.settings.dev
  }

  async #run(): Promise<void> {
    const { signal } = this.#closed
    await this.#catalog.whenLoaded.catch(() => undefined)
    while (!signal.aborted) {
      if (this.#catalog.loaded) await this.#update()
      await pause(this.#deps.clock, checkIntervalMs, signal)
    }
  }

  async #update(): Promise<void> {
    const catalog = this.#catalog
    try {
      const isAlone = catalog.members.count <= 1 && catalog.wanServers.all().length === 0
      if (catalog.clusterId.get() === undefined && !(this.#isUnconfigured && isAlone)) await this.store()
      const id = catalog.clusterId.get()
      this.#candidate = id ?? this.#candidate
      if (id === undefined || id === this.#persisted) return
      if (this.#file !== undefined) replaceFileSync(this.#file, `${id}\n`)
      this.#persisted = id
    } catch (error) {
      if (this.#closed.signal.aborted) return
      const reason = errorMessage(error)
      this.#failures.log('warn', 'failed to store the cluster ID; retrying', reason, { error: reason })
    }
  }
}
