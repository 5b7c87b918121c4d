import type { Settings } from '../../config/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { closingController } from '../../lib/async/closing-controller.js'
import { pause } from '../../lib/async/pause.js'
import { retryDelay } from '../../lib/async/retry-delay.js'
import { waitAtMost } from '../../lib/async/wait-at-most.js'
import { errorCode, errorMessage, MusterError } from '../../lib/errors.js'
import type { Problem } from '../../lib/problem.js'
import { sandboxHint } from '../../lib/process/systemd-sandbox.js'
import { DeduplicatingLog, type Logger } from '../../lib/telemetry/index.js'
import { saveArchive, type DiskSpace } from '../archive-file.js'
import { SnapshotSeries } from './snapshot-series.js'

const pollMs = 1000
const retryDelays = { min: 2000, max: 60_000 }
/** A snapshot is overdue this long after it was due. */
const overdueMs = 5 * 60_000
/** How long a stop waits for a snapshot in progress, whose disk may hang. */
const closeTimeoutMs = 2000

export interface SnapshotScheduleDeps {
  readonly nodeName: string
  /** The ID that the cluster has or is expected to have. Needs no quorum. */
  readonly clusterId: () => string
  /** Returns the archive of the current catalog, and the cluster ID in it. */
  readonly save: () => Promise<{ readonly archive: AsyncIterable<Buffer>; readonly clusterId: string | undefined }>
  /** Whether a restore has replaced only a part of the state. Its snapshot would pass for the latest backup. */
  readonly isRestoreIncomplete: () => boolean
  readonly spaceIn: (directory: string) => Promise<DiskSpace>
  readonly clock: Clock
  readonly log: Logger
}

/** Times are monotonic. */
interface Progress {
  readonly series: SnapshotSeries
  readonly startedAt: number
  /** When the last snapshot was taken; undefined if none is known. */
  savedAt?: number
  /** Only a verified snapshot of this run permits deleting older ones. */
  needsRotation: boolean
  failure?: { readonly error: unknown; readonly count: number; readonly retryAt: number } | undefined
}

/** Saves a snapshot whenever the last one is an interval old. It learns that age from the directory after a restart. */
export class SnapshotSchedule {
  readonly #deps: SnapshotScheduleDeps
  readonly #failures: DeduplicatingLog
  readonly #closed = closingController()
  #settings: Settings['snapshots']
  /** Undefined without a directory. */
  #progress: Progress | undefined
  #polling: Promise<void> = Promise.resolve()

  constructor(deps: SnapshotScheduleDeps, settings: Settings['snapshots']) {
    this.#deps = deps
    this.#settings = settings
    this.#failures = new DeduplicatingLog(deps.log, deps.clock)
  }

  start(): void {
    void this.#run()
  }

  update(settings: Settings['snapshots'], needsRestart: readonly { readonly key: string }[] = []): void {
    // `muster init` enables snapshots and ACLs in one file. A snapshot from before its restart would have no tokens.
    if (!this.isEnabled && needsRestart.some(({ key }) => key === 'acl.enabled')) return
    this.#settings = settings
  }

  get isEnabled(): boolean {
    return this.#settings.directory !== ''
  }

  /** NaN if there is no snapshot. */
  get ageSeconds(): number {
    return (this.#deps.clock.monotonic() - (this.#progress?.savedAt ?? Number.NaN)) / 1000
  }

  problems(): readonly Problem[] {
    const progress = this.#progress
    if (progress === undefined) return []
    const subject = progress.series.directory
    if (progress.failure !== undefined) {
      const { error } = progress.failure
      return [{ code: 'snapshot-failed', subject, cause: errorMessage(error), remedy: remedyFor(error) }]
    }
    const lateMs = this.#deps.clock.monotonic() - this.#dueAt(progress)
    if (lateMs < overdueMs || this.#deps.isRestoreIncomplete()) return []
    const cause = `the snapshot that was due ${Math.floor(lateMs / 60_000)} minutes ago is not complete`
    return [{ code: 'snapshot-overdue', subject, cause, remedy: 'check that the disk of this directory responds' }]
  }

  async close(): Promise<void> {
    this.#closed.abort()
    await waitAtMost(this.#deps.clock, closeTimeoutMs, this.#polling)
  }

  /** Resolves once the snapshot that is due, if any, has been saved or has failed. Calls must not overlap. */
  async poll(): Promise<void> {
    const { clock, nodeName } = this.#deps
    const { directory } = this.#settings
    const clusterId = this.#deps.clusterId()
    if (directory === '') {
      this.#progress = undefined
      return
    }
    // A reload can change the directory, and a restore the ID.
    if (this.#progress?.series.directory !== directory || this.#progress.series.clusterId !== clusterId)
      this.#progress = {
        series: new SnapshotSeries(directory, clusterId, nodeName),
        startedAt: clock.monotonic(),
        needsRotation: false,
      }
    const progress = this.#progress
    if (this.#deps.isRestoreIncomplete()) return
    if (clock.monotonic() < (progress.failure?.retryAt ?? this.#dueAt(progress))) return
    try {
      await this.#attempt(progress)
      progress.failure = undefined
      this.#failures.reset()
    } catch (error) {
      if (this.#closed.signal.aborted) return
      const count = (progress.failure?.count ?? 0) + 1
      progress.failure = { error, count, retryAt: clock.monotonic() + retryDelay(retryDelays, count) }
      const fields = { directory, error: errorMessage(error), remedy: remedyFor(error) }
      this.#failures.log('error', 'a scheduled snapshot failed; retrying', errorCode(error) ?? '', fields)
    }
  }

  async #run(): Promise<void> {
    const { signal } = this.#closed
    while (!signal.aborted) {
      await (this.#polling = this.poll())
      await pause(this.#deps.clock, pollMs, signal)
    }
  }

  #dueAt({ savedAt, startedAt }: Progress): number {
    return savedAt === undefined ? startedAt : savedAt + this.#settings.interval
  }

  async #attempt(progress: Progress): Promise<void> {
    const { clock, log, save, spaceIn } = this.#deps
    const { series } = progress
    const last = await series.prepare()
    // A time in the future says nothing about the age.
    if (progress.savedAt === undefined && last !== undefined && last.time <= clock.now())
      progress.savedAt = clock.monotonic() - (clock.now() - last.time)
    if (clock.monotonic() >= this.#dueAt(progress)) {
      const time = clock.now()
      const savedAt = clock.monotonic()
      const { archive, clusterId } = await save()
      // The next poll continues with the series of the new ID.
      if (clusterId !== series.clusterId) return
      const file = series.pathOf({ time, sequence: (last?.sequence ?? 0) + 1 })
      const bytes = await saveArchive(file, archive, await spaceIn(series.directory), this.#closed.signal)
      progress.savedAt = savedAt
      progress.needsRotation = true
      log.info('saved a snapshot', { file, bytes })
    }
    if (progress.needsRotation) await series.rotate(this.#settings.retain)
    progress.needsRotation = false
  }
}

const remedyFor = (error: unknown): string =>
  (error instanceof MusterError ? error.hint : sandboxHint(error))
  ?? "make sure that the agent's user can create and delete files in that directory, or change snapshots.directory"
