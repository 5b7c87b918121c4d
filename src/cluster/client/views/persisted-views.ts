import { createHash } from 'node:crypto'
import { rm } from 'node:fs/promises'
import path from 'node:path'
import type { Clock } from '../../../lib/async/clock.js'
import { closingController } from '../../../lib/async/closing-controller.js'
import { pause } from '../../../lib/async/pause.js'
import { TokenBucket } from '../../../lib/async/token-bucket.js'
import { errorMessage } from '../../../lib/errors.js'
import { replaceFile } from '../../../lib/fs/durable-files.js'
import { recorded } from '../../../lib/fs/failed-writes.js'
import { readSmallFile } from '../../../lib/fs/small-files.js'
import { DeduplicatingLog, type Logger } from '../../../lib/telemetry/index.js'
import type { RemoteTokenResolver } from '../token-resolver.js'
import { decodeViewsFile, encodeViewsFile, maxViewsFileBytes, type ViewsFile } from './views-file.js'
import { maxRestoredAgeMs } from './views-types.js'
import type { Views } from './views.js'

/*
 * DNS views are filtered by the agent's DNS token, so the file also holds that token's permissions as a server last
 * reported them.
 */

export interface PersistedViewsDeps extends Pick<ViewsFile, 'nodeId' | 'datacenter'> {
  readonly dataDir: string
  /** The open views by datacenter; '' is the agent's own. */
  readonly views: () => ReadonlyMap<string, Views>
  /** Opens the views of a datacenter. */
  readonly open: (datacenter: string) => Views
  /** Resolves the DNS token and caches the resolution of it. Undefined if ACLs are disabled. */
  readonly permissions: RemoteTokenResolver | undefined
  readonly dnsToken: () => string
  readonly clock: Clock
  readonly log: Logger
}

/** Milliseconds between checks, after a failed write, and between writes that only update the time. */
const intervalMs = { check: 1000, failed: 10_000, unchanged: 600_000 }

/** With the burst, a power failure usually loses only the changes of the last second. */
const writeLimit = { rate: 1 / 10, burst: 10 }

/** A large file is written less often, so that the average stays below this rate. */
const bytesPerMs = 100

/** Persists a client agent's DNS views, so that it can serve DNS after a restart during an outage. */
export class PersistedViews {
  readonly #deps: PersistedViewsDeps
  readonly #file: string
  readonly #failures: DeduplicatingLog
  readonly #limit: TokenBucket
  readonly #closed = closingController()
  #running: Promise<void> = Promise.resolve()
  /** The content version in the file ('': unknown), when it was written, and the earliest time for the next write. */
  #written = { version: '', at: 0, nextAt: 0 }
  /** The resolution that was read from the file, and when it was current, in Unix ms. */
  #restored: { readonly resolution: unknown; readonly at: number } | undefined
  #isDiscarded = false

  constructor(deps: PersistedViewsDeps) {
    this.#deps = deps
    this.#file = path.join(deps.dataDir, 'dns-views.jsonl')
    this.#failures = new DeduplicatingLog(deps.log, deps.clock)
    this.#limit = new TokenBucket(writeLimit, deps.clock.monotonic())
  }

  /** Restores the views from the file if they may be served, and starts to write changes. */
  start(): void {
    try {
      const text = readSmallFile(this.#file, maxViewsFileBytes)
      if (text !== undefined) this.#restore(decodeViewsFile(text))
    } catch (error) {
      this.#deps.log.warn('ignoring the persisted DNS views', { file: this.#file, error: errorMessage(error) })
    }
    this.#running = this.#run()
  }

  /** Makes all later writes delete the file instead. An agent that has left may join another cluster next. */
  discard(): void {
    this.#isDiscarded = true
  }

  /** Stops the periodic writes and writes the file one last time. */
  async close(): Promise<void> {
    this.#closed.abort()
    await this.#running
    await this.#write(this.#contentVersion())
  }

  #restore({ nodeId, datacenter, token, datacenters }: ViewsFile): void {
    const { permissions, dnsToken, open, clock } = this.#deps
    const recent = datacenters.filter(({ currentAt }) => Math.abs(clock.now() - currentAt) <= maxRestoredAgeMs)
    const local = recent.find(({ name }) => name === '')
    if (local === undefined || nodeId !== this.#deps.nodeId || datacenter !== this.#deps.datacenter) return
    if (permissions !== undefined) {
      if (!permissions.extendsCache || token?.hash !== hashOf(dnsToken())) return
      permissions.restore(dnsToken(), token)
      this.#restored = { resolution: token, at: local.currentAt }
    }
    for (const { name, currentAt, views } of recent)
      open(name).restore([...views], Math.max(0, clock.now() - currentAt))
  }

  async #run(): Promise<void> {
    const { clock, permissions, dnsToken } = this.#deps
    const { signal } = this.#closed
    for (;;) {
      await pause(clock, intervalMs.check, signal)
      if (signal.aborted) return
      const version = this.#contentVersion()
      const now = clock.monotonic()
      const isDue = now - this.#written.at >= intervalMs.unchanged
      // DNS also needs the token to answer for this agent's own services, so resolve it even before the first query.
      if (version === 'token-unresolved' || this.#restoredAt() < Infinity || isDue)
        void permissions?.prefetch(dnsToken())
      if (version === this.#written.version ? isDue : this.#admitsChange(version, now)) await this.#write(version)
    }
  }

  #admitsChange(version: string, now: number): boolean {
    if (version === 'no-file') return true
    return version !== 'token-unresolved' && now >= this.#written.nextAt && this.#limit.take(now) === 0
  }

  /**
   * Returns a string that changes whenever the views or the token's permissions do. Two values are special: `no-file`
   * means that the file must be deleted, and `token-unresolved` that it stays as it is until there is a resolution.
   */
  #contentVersion(): string {
    const { permissions, dnsToken, views } = this.#deps
    const resolution = permissions?.lastResolution(dnsToken())
    if (this.#isDiscarded || resolution === 'invalid' || permissions?.extendsCache === false) return 'no-file'
    if (permissions !== undefined && resolution === undefined) return 'token-unresolved'
    const revisions = [...views().values()].map(({ store }) => store.revision)
    return [hashOf(dnsToken()), permissions?.authorizerOf(dnsToken())?.fingerprint, ...revisions].join()
  }

  async #write(version: string): Promise<void> {
    const now = this.#deps.clock.monotonic()
    if (version === 'token-unresolved') return
    const content = version === 'no-file' ? undefined : this.#content()
    const hasViews = [...this.#deps.views().values()].some(({ store }) => store.size > 0)
    this.#written = { version, at: now, nextAt: now }
    try {
      if (content === undefined || (!hasViews && content.token === undefined))
        await recorded(this.#file, () => rm(this.#file, { force: true }))
      else {
        const text = await encodeViewsFile(content)
        this.#written.nextAt += text.length / bytesPerMs
        await replaceFile(this.#file, text)
      }
      this.#failures.reset()
    } catch (error) {
      this.#written = { version: '', at: now, nextAt: now + intervalMs.failed }
      const fields = { file: this.#file, error: errorMessage(error) }
      this.#failures.log('warn', 'failed to persist the DNS views; retrying', errorMessage(error), fields)
    }
  }

  /** When the resolution from the file was current, in Unix ms; Infinity if there is none or it was replaced. */
  #restoredAt(): number {
    const { resolution, at = Infinity } = this.#restored ?? {}
    return resolution === this.#deps.permissions?.lastResolution(this.#deps.dnsToken()) ? at : Infinity
  }

  #content(): ViewsFile {
    const { nodeId, datacenter, permissions, dnsToken, views, clock } = this.#deps
    const resolution = permissions?.lastResolution(dnsToken())
    const latest = this.#restoredAt()
    return {
      nodeId,
      datacenter,
      ...(typeof resolution === 'object' && { token: { ...resolution, hash: hashOf(dnsToken()) } }),
      datacenters: [...views()].map(([name, open]) => ({
        name,
        currentAt: Math.min(latest, Math.round(clock.now() - (open.store.size === 0 ? 0 : open.age()))),
        views: open.save(),
      })),
    }
  }
}

const hashOf = (secret: string): string => createHash('sha256').update(secret).digest('hex')
