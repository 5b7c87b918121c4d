import type { Clock, Timer } from '../lib/async/clock.js'
import { waitAtMost } from '../lib/async/wait-at-most.js'
import type { Problem } from '../lib/problem.js'
import type { Counter, Logger, Metrics } from '../lib/telemetry/index.js'
import { count } from '../lib/text/count.js'
import type { ChangeEntry } from '../model/changes.js'
import { gapEntry } from './entry.js'
import { bytesPerPeriod, Repeats } from './repeats.js'
import { diskRemedy, failureText, type ChangeStorage, type Retention } from './storage.js'

export interface ChangeLogSettings extends Retention {
  readonly enabled: boolean
  readonly keyPrefixes: readonly string[]
}

export interface ChangeLogDeps {
  readonly storage: ChangeStorage
  readonly settings: ChangeLogSettings
  /** This server's node name. */
  readonly server: string
  readonly clock: Clock
  readonly log: Logger
  readonly metrics: Pick<Metrics, 'counter'>
}

/** Entries wait this long, so that one write takes many of them. */
const flushDelayMs = 250
const retryDelayMs = 5000
/** How long a read or a shutdown waits for the disk. */
const diskWaitMs = 1000
/** Characters that may wait for the disk. Later entries are dropped. */
const maxBufferedLength = 16 * 1024 ** 2
/** A period of {@link Repeats} lasts at least this long, unless it has too many different changes. */
const minPeriodMs = 600_000
const maxDifferentChanges = 20_000
/** A period is long enough that a flapping check, which writes about this much in one, fills a tenth of the log. */
const flappingBytes = 2 * bytesPerPeriod
/** The share of `maxBytes` that the first repeats of a large entry may take. */
const burstShare = 0.01

/** The time of a file may be this far ahead of the clock. */
const clockSlackMs = 1000

/** Entries that were lost, until the gap is written. */
interface Loss {
  readonly since: number
  readonly entries: number
  readonly cause: string
}

/** A server's own change log. Appending never waits and never throws; what cannot be written becomes a gap. */
export class ChangeLog {
  settings: ChangeLogSettings
  readonly #deps: ChangeLogDeps
  readonly #dropped: Counter
  readonly #repeats = new Repeats()
  #buffer = { lines: [] as string[], length: 0, since: 0 }
  #loss: Loss | undefined
  /** The work on the storage so far; undefined before the start. Never rejects. */
  #writing: Promise<void> | undefined
  #isFlushQueued = false
  #flushTimer: Timer | undefined
  #periodTimer: Timer | undefined
  #isClosed = false

  constructor(deps: ChangeLogDeps) {
    this.#deps = deps
    this.settings = deps.settings
    this.#dropped = deps.metrics.counter('change_log.dropped', 'Changes that this server could not record')
  }

  /**
   * Starts writing. Call it once the data directory is locked.
   * @param wasServer resolves to whether this server has run before, so that an empty log is incomplete
   */
  start(wasServer: Promise<boolean>): void {
    const { storage, clock } = this.#deps
    const startedAt = clock.now()
    this.#writing = storage.open().then(
      ({ wasClosed, lastWriteAt }) => {
        if (lastWriteAt !== undefined && !wasClosed)
          this.append(this.#gap(lastWriteAt, startedAt, 'the server stopped unexpectedly, or ran without a change log'))
        if (lastWriteAt !== undefined || wasClosed) return
        void wasServer.then(isIncomplete => {
          if (isIncomplete) this.append(this.#gap(0, startedAt, "the server's change log starts here"))
        })
      },
      (error: unknown) => {
        this.drop(0, failureText(error))
      },
    )
    if (this.settings.enabled) this.#startPeriod()
  }

  /** Applies new settings, and soon deletes what exceeds them. */
  update(settings: ChangeLogSettings): void {
    this.settings = settings
    if (settings.enabled) this.#flushAfter(flushDelayMs)
  }

  append(entry: ChangeEntry): void {
    if (!this.settings.enabled) return
    const burstBytes = this.settings.maxBytes * burstShare
    const line = entry.Kind === 'gap' ? JSON.stringify(entry) : this.#repeats.admit(entry, burstBytes)
    if (line !== undefined) this.#enqueue(entry, line)
    if (this.#repeats.size >= maxDifferentChanges) this.#startPeriod(Infinity)
  }

  /** Records that another server has taken with it what it recorded after `copiedUntil`, which is 0 if unknown. */
  serverRemoved(node: string, copiedUntil: number): void {
    const rest = copiedUntil > 0 ? 'and its log has a copy' : 'so the changes that it recorded may be missing'
    const reason = `the server was removed from the cluster, ${rest}`
    this.append({ ...this.#gap(copiedUntil, this.#deps.clock.now(), reason), Node: node })
  }

  /** Records that the cluster continues without a majority of its servers, which may have had both copies of a file. */
  majorityLost(): void {
    const reason =
      'the cluster was recovered from raft/peers.json, so changes that the lost servers recorded may be missing'
    this.append(this.#gap(0, this.#deps.clock.now(), reason))
  }

  /** Records that entries were lost. */
  drop(entries: number, cause: string, since = this.#deps.clock.now()): void {
    if (!this.settings.enabled) return
    if (this.#loss === undefined) this.#deps.log.warn('failed to record changes', { error: cause, remedy: diskRemedy })
    this.#dropped.add(entries)
    const { since: earlier = since, entries: before = 0 } = this.#loss ?? {}
    this.#loss = { since: Math.min(since, earlier), entries: before + entries, cause }
    this.#flushAfter(retryDelayMs)
  }

  readonly problems = (): readonly Problem[] => {
    if (this.#loss === undefined) return []
    return [
      {
        code: 'change-log-gap',
        subject: 'change log',
        cause: lossText(this.#loss),
        remedy: diskRemedy,
        since: this.#loss.since,
      },
    ]
  }

  /** Writes the buffered entries, but waits only briefly for the disk. */
  async flush(): Promise<void> {
    if (this.#writing !== undefined)
      await waitAtMost(this.#deps.clock, diskWaitMs, this.#buffer.length > 0 ? this.#flush() : this.#writing)
  }

  /** The entries that are only in memory: summaries whose period has not ended, and a gap that cannot be written. */
  unwritten(): readonly ChangeEntry[] {
    return [...this.#repeats.summaries(), ...this.#lossEntry()]
  }

  async close(): Promise<void> {
    if (this.#writing === undefined || !this.settings.enabled) return
    this.#endPeriod(Infinity)
    this.#isClosed = true
    this.#flushTimer?.cancel()
    const closing = this.#flush().then(() => (this.#loss === undefined ? this.#deps.storage.close() : undefined))
    // Without the marker, the next start records a gap.
    await waitAtMost(this.#deps.clock, diskWaitMs, closing).catch(() => undefined)
  }

  #enqueue(entry: ChangeEntry, line = JSON.stringify(entry)): void {
    const buffer = this.#buffer
    if (buffer.length >= maxBufferedLength) {
      this.drop(1, 'the disk is too slow')
      return
    }
    if (buffer.length === 0) buffer.since = Date.parse(entry.Time)
    buffer.lines.push(line)
    buffer.length += line.length
    this.#flushAfter(flushDelayMs)
  }

  /** Also deletes expired files, in a log to which nothing is appended. */
  #startPeriod(allowance = bytesPerPeriod): void {
    this.#endPeriod(allowance)
    const { maxAge, maxBytes } = this.settings
    const periodMs = Math.max(minPeriodMs, (maxAge * flappingBytes * 10) / maxBytes)
    this.#periodTimer = this.#deps.clock.after(periodMs, () => {
      this.#startPeriod()
    })
    this.#flushAfter(flushDelayMs)
  }

  #endPeriod(allowance: number): void {
    this.#periodTimer?.cancel()
    for (const summary of this.#repeats.endPeriod(allowance)) this.#enqueue(summary)
  }

  #flushAfter(ms: number): void {
    if (this.#isClosed) return
    this.#flushTimer ??= this.#deps.clock.after(ms, () => {
      this.#flushTimer = undefined
      void this.#flush()
    })
  }

  /** Resolves when all entries so far have been written or dropped. */
  #flush(): Promise<void> {
    if (this.#writing === undefined || this.#isFlushQueued) return this.#writing ?? Promise.resolve()
    this.#isFlushQueued = true
    return (this.#writing = this.#writing.then(() => this.#write()))
  }

  async #write(): Promise<void> {
    this.#isFlushQueued = false
    const { lines, since } = this.#buffer
    this.#buffer = { lines: [], length: 0, since: 0 }
    const loss = this.#loss
    const gap = this.#lossEntry().map(entry => JSON.stringify(entry))
    try {
      await this.#deps.storage.append(gap.concat(lines), this.settings)
    } catch (error) {
      this.drop(lines.length, failureText(error), lines.length > 0 ? since : undefined)
      return
    }
    if (loss === undefined) return
    this.#deps.log.warn('the change log has a gap', { since: new Date(loss.since), dropped: loss.entries })
    // More may have been dropped during the write.
    const later = this.#loss === loss ? undefined : this.#loss
    this.#loss = later && { ...later, entries: later.entries - loss.entries }
  }

  #lossEntry(): readonly ChangeEntry[] {
    return this.#loss === undefined ? [] : [this.#gap(this.#loss.since, this.#deps.clock.now(), lossText(this.#loss))]
  }

  #gap(since: number, until: number, reason: string): ChangeEntry {
    // If the clock was set back during the gap, its start is unknown.
    return gapEntry(this.#deps.server, since > until + clockSlackMs ? 0 : since, until, reason)
  }
}

const lossText = ({ entries, cause }: Loss): string =>
  `${entries === 0 ? 'changes' : count(entries, 'change')} could not be recorded: ${cause}`
