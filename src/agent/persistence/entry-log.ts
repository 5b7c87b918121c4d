import { existsSync } from 'node:fs'
import { dirname } from 'node:path'
import type { Clock, Timer } from '../../lib/async/clock.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { ensureFolder } from '../../lib/fs/folder.js'
import { writeOrRetry } from '../../lib/fs/failed-writes.js'
import { GroupCommit } from '../../lib/async/group-commit.js'
import { retryDelay } from '../../lib/async/retry-delay.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { JournalFile } from './journal-file.js'
import { RecordedSize } from './recorded-size.js'

/** Milliseconds from a failed write to the next attempt. The delay doubles with each failure, up to `max`. */
const retryMs = { min: 1_000, max: 10_000 } as const

/**
 * Maximum total size of all entries: about 200,000 services. The file can be twice as large and must still be readable
 * at startup.
 */
const defaultMaxBytes = 100 * 1024 * 1024

/**
 * Bytes of obsolete lines (about 15,000) to tolerate before compacting, since all clients wait while the file is
 * rewritten.
 */
const compactionSlackBytes = 4 * 1024 * 1024

/** What a caller waits for: one entry by ID, or all entries. */
type WaitTarget = string | typeof everything
const everything = Symbol('everything')

/**
 * Durable storage for registrations that are acknowledged to clients. A put or delete is on disk when it resolves and
 * survives a crash. Concurrent writes share one write and one fsync (group commit). Failed writes, such as on a full
 * disk, are retried until they succeed.
 */
export class EntryLog {
  readonly #maxBytes: number
  readonly #clock: Clock
  readonly #log: Logger
  readonly #file: JournalFile
  readonly #groupCommit: GroupCommit<WaitTarget, true>
  /** IDs changed since the last write started. */
  #changed = new Set<string>()
  /** Resolves when the write that covers `#changed` completes. */
  #changedSaved: Promise<void> | undefined
  /** IDs whose write failed. */
  readonly #unsaved = new Set<string>()
  /** Runs once all imported entries are written. */
  #onImported: (() => Promise<void>) | undefined
  /** Consecutive retries. */
  #retries = 0
  #timer: Timer | undefined
  #closed = false

  /**
   * Loads the file if it exists.
   * @throws MusterError NOT_A_FILE, or a system error
   */
  constructor(path: string, clock: Clock, log: Logger, maxBytes = defaultMaxBytes) {
    this.#maxBytes = maxBytes
    this.#clock = clock
    this.#log = log
    writeOrRetry(dirname(path), () => {
      ensureFolder(dirname(path), 0o700)
    })
    this.#file = new JournalFile(path, compactionSlackBytes, new RecordedSize(path))
    this.#groupCommit = new GroupCommit(ids => this.#save(ids), logClosed)
    const { lines, damaged } = this.#file.unreadable
    if (damaged)
      log.warn('the registration journal is damaged or has lost content', {
        path,
        unreadableLines: lines,
        copy: this.#file.damagedCopy,
      })
  }

  entries(): readonly (readonly [string, unknown])[] {
    return this.#file.entries()
  }

  get unsaved(): number {
    return this.#unsaved.size
  }

  /** The copy of a damaged journal, from when the damage is found until the operator deletes the copy. */
  get damagedCopy(): string | undefined {
    const { isDamaged, damagedCopy } = this.#file
    return isDamaged || existsSync(damagedCopy) ? damagedCopy : undefined
  }

  /** Copies a damaged journal aside, and rewrites it. A failure is logged and retried. */
  repair(): void {
    if (this.#file.isDamaged) this.flush().catch(() => undefined)
  }

  /**
   * Imports entries. They are persisted by the next write, or at the latest by {@link close}, and then `onWritten` is
   * called.
   */
  importEntries(entries: Iterable<readonly [string, unknown]>, onWritten: () => Promise<void>): void {
    for (const [id, value] of entries) this.#file.set(id, JSON.stringify(value))
    this.#file.rewriteNext()
    this.#onImported = onWritten
  }

  /**
   * Resolves when the entry is on disk. An unchanged entry is not rewritten. Rejects with a system error if the write
   * fails, or with AGENT_TOO_MANY_ENTRIES if the size limit is reached.
   */
  put(id: string, value: unknown): Promise<void> {
    const json = JSON.stringify(value)
    if (!this.#file.fits(id, json, this.#maxBytes)) return Promise.reject(tooManyEntriesError(this.#maxBytes))
    return this.#set(id, json)
  }

  /** Resolves when the entry is removed from disk or did not exist. Rejects with a system error if the write fails. */
  delete(id: string): Promise<void> {
    return this.#set(id, undefined)
  }

  /** Resolves when all previous puts and deletes are on disk. Rejects with a system error. */
  flush(): Promise<void> {
    return this.#groupCommit.submit(everything).then(done)
  }

  /** Retries unsaved entries once and resolves when no write is in progress. */
  async close(): Promise<void> {
    this.#closed = true
    this.#timer?.cancel()
    await this.#groupCommit.close()
    // `#write` logs failures.
    if (this.#unsaved.size > 0 || this.#onImported !== undefined) await this.#write().catch(() => undefined)
    if (this.#unsaved.size > 0)
      this.#log.error('failed to persist registrations; they will be lost on restart', {
        path: this.#file.path,
        entries: this.#unsaved.size,
      })
    await this.#file.close()
  }

  /** Closes without retrying unsaved entries. */
  async discard(): Promise<void> {
    this.#closed = true
    this.#timer?.cancel()
    await this.#groupCommit.close()
    await this.#file.close()
  }

  #set(id: string, json: string | undefined): Promise<void> {
    // An unchanged entry must wait too: its previous write may still be in progress and may fail.
    if (!this.#file.set(id, json)) return this.#groupCommit.submit(id).then(done)
    this.#changed.add(id)
    return (this.#changedSaved ??= this.flush())
  }

  /** Writes if necessary, and returns for each ID whether its entry is on disk. */
  async #save(ids: readonly WaitTarget[]): Promise<readonly (true | Error)[]> {
    try {
      if (this.#changed.size > 0 || this.#file.isDamaged || ids.some(id => this.#isUnsaved(id))) await this.#write()
      return ids.map(() => true)
    } catch (error) {
      if (!(error instanceof Error)) throw error
      return ids.map(id => (this.#isUnsaved(id) ? error : true))
    }
  }

  #isUnsaved(id: WaitTarget): boolean {
    return id === everything ? this.#unsaved.size > 0 : this.#unsaved.has(id)
  }

  /** Writes the changed entries along with any that failed before. */
  async #write(): Promise<void> {
    const ids = this.#changed
    this.#changed = new Set()
    this.#changedSaved = undefined
    try {
      await this.#file.write(ids)
    } catch (error) {
      if (this.#unsaved.size === 0)
        this.#log.error('failed to persist registrations; retrying', {
          path: this.#file.path,
          error: errorMessage(error),
        })
      for (const id of ids) this.#unsaved.add(id)
      this.#scheduleRetry()
      throw error
    }
    if (this.#unsaved.size > 0) {
      this.#unsaved.clear()
      this.#retries = 0
      this.#log.info('all registrations are persisted again', { path: this.#file.path })
    }
    await this.#finishImport()
  }

  async #finishImport(): Promise<void> {
    const onWritten = this.#onImported
    this.#onImported = undefined
    try {
      await onWritten?.()
    } catch (error) {
      this.#log.warn('failed to remove migrated registration files', { error: errorMessage(error) })
    }
  }

  #scheduleRetry(): void {
    if (this.#closed) return
    this.#timer ??= this.#clock.after(retryDelay(retryMs, this.#retries + 1), () => {
      this.#timer = undefined
      this.#retries++
      // A failed write schedules the next retry.
      this.flush().catch(() => undefined)
    })
  }
}

const logClosed = (): MusterError =>
  new MusterError('AGENT_STOPPING', 'the agent is stopping', { status: 503, hint: 'register again after it restarts' })

const done = (): void => undefined

const tooManyEntriesError = (maxBytes: number): MusterError =>
  new MusterError('AGENT_TOO_MANY_ENTRIES', `the registrations on this agent exceed ${maxBytes} bytes`, {
    hint: 'deregister unused services and checks, or declare them in config files',
  })
