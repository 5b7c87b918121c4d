import { dirname } from 'node:path'
import type { Clock, Timer } from '../common/clock.js'
import { MusterError, errorMessage } from '../common/errors.js'
import { ensureFolder } from '../common/folder.js'
import { GroupCommit } from '../common/group-commit.js'
import { retryDelay } from '../common/retry-delay.js'
import type { Logger } from '../telemetry/index.js'
import { JournalFile } from './journal-file.js'

/** Milliseconds from a failed write to the next attempt. The delay doubles with each failure, up to `max`. */
const retryMs = { min: 1_000, max: 60_000 } as const

/**
 * Bytes that all entries may have together: some 200,000 services, and so few that the file, which may be twice as
 * large, can still be read at the next start.
 */
const defaultMaxBytes = 100 * 1024 * 1024

/** Bytes of outdated lines that are put up with, some 15,000: every client waits while the file is written afresh. */
const slack = 4 * 1024 * 1024

/** What a caller waits for: the entry of an id, or all entries. */
type Wanted = string | typeof everything
const everything = Symbol('everything')

/**
 * Keeps entries by id for what was acknowledged to a client: a put or a deletion is on the disk when it resolves, and a
 * kill at any moment takes nothing of that back. Those that wait at the same time share one write and one flush. What
 * could not be written, as on a full disk, is tried again until it is.
 */
export class EntryLog {
  readonly #maxBytes: number
  readonly #clock: Clock
  readonly #log: Logger
  readonly #file: JournalFile
  readonly #groups: GroupCommit<Wanted, true>
  /** Ids whose entries have changed since the last write began. */
  #changed = new Set<string>()
  /** Resolves when those are on disk: they share one write, and so one outcome. */
  #changedSaved: Promise<void> | undefined
  /** Ids whose entries could not be written. */
  readonly #unsaved = new Set<string>()
  /** Work that is due once everything is in the file. */
  #onceWritten: (() => Promise<void>) | undefined
  /** How often in a row what could not be written was tried again. */
  #retries = 0
  #timer: Timer | undefined
  #closed = false

  /** Reads the file, if there is one. @throws MusterError NOT_A_FILE, or the system's error */
  constructor(path: string, clock: Clock, log: Logger, maxBytes = defaultMaxBytes) {
    this.#maxBytes = maxBytes
    this.#clock = clock
    this.#log = log
    ensureFolder(dirname(path), 0o700)
    this.#file = new JournalFile(path, slack)
    this.#groups = new GroupCommit(ids => this.#save(ids), logClosed)
    const { lines, damaged } = this.#file.unreadable
    if (damaged) log.warn('skipped unreadable lines in the registration journal', { path, lines, copy: `${path}.damaged` })
  }

  /** All entries by id. */
  entries(): readonly (readonly [string, unknown])[] {
    return this.#file.entries()
  }

  /** How many entries are not on disk as they should be. */
  get unsaved(): number {
    return this.#unsaved.size
  }

  /**
   * Takes entries from elsewhere. They are written with the next write, at the latest at {@link close}; `written` is
   * called when that is done.
   */
  adopt(entries: Iterable<readonly [string, unknown]>, written: () => Promise<void>): void {
    for (const [id, value] of entries) this.#file.set(id, JSON.stringify(value))
    this.#file.rewriteNext()
    this.#onceWritten = written
  }

  /**
   * Resolves when the entry is on disk; one that is there already is not written again. Rejects with the system's error
   * when it cannot be written now, and with AGENT_TOO_MANY_ENTRIES when there is no room for it in the file.
   */
  put(id: string, value: unknown): Promise<void> {
    const json = JSON.stringify(value)
    if (!this.#file.fits(id, json, this.#maxBytes)) return Promise.reject(tooMany(this.#maxBytes))
    return this.#set(id, json)
  }

  /**
   * Resolves when the entry is gone from disk; also when there was none. Rejects with the system's error when it cannot
   * be removed now.
   */
  delete(id: string): Promise<void> {
    return this.#set(id, undefined)
  }

  /** Resolves when all that was put or deleted so far is on disk. Rejects with the system's error. */
  flush(): Promise<void> {
    return this.#groups.submit(everything).then(done)
  }

  /** Tries the unwritten entries once more, and resolves when no write is under way. */
  async close(): Promise<void> {
    this.#closed = true
    this.#timer?.cancel()
    await this.#groups.close()
    // A failure was logged.
    if (this.#unsaved.size > 0 || this.#onceWritten !== undefined) await this.#write().catch(() => undefined)
    if (this.#unsaved.size > 0)
      this.#log.error('failed to persist registrations; they will be lost on restart', {
        path: this.#file.path,
        entries: this.#unsaved.size,
      })
    await this.#file.close()
  }

  /** Ends without writing the entries that are still unwritten. */
  async discard(): Promise<void> {
    this.#closed = true
    this.#timer?.cancel()
    await this.#groups.close()
    await this.#file.close()
  }

  #set(id: string, json: string | undefined): Promise<void> {
    // An equal entry takes its turn as well: the write of the one before it may still be under way, and may fail.
    if (!this.#file.set(id, json)) return this.#groups.submit(id).then(done)
    this.#changed.add(id)
    return (this.#changedSaved ??= this.flush())
  }

  /** Tells for each id whether its entry is on disk, after a write where one is needed. */
  async #save(ids: readonly Wanted[]): Promise<readonly (true | Error)[]> {
    try {
      if (this.#changed.size > 0 || ids.some(id => this.#isUnsaved(id))) await this.#write()
      return ids.map(() => true)
    } catch (error) {
      if (!(error instanceof Error)) throw error
      return ids.map(id => (this.#isUnsaved(id) ? error : true))
    }
  }

  #isUnsaved(id: Wanted): boolean {
    return id === everything ? this.#unsaved.size > 0 : this.#unsaved.has(id)
  }

  /** Writes what has changed, and with it all that could not be written before. */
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
      this.#plan()
      throw error
    }
    if (this.#unsaved.size > 0) {
      this.#unsaved.clear()
      this.#retries = 0
      this.#log.info('all registrations are persisted again', { path: this.#file.path })
    }
    await this.#endAdoption()
  }

  async #endAdoption(): Promise<void> {
    const written = this.#onceWritten
    this.#onceWritten = undefined
    try {
      await written?.()
    } catch (error) {
      this.#log.warn('failed to remove migrated registration files', { error: errorMessage(error) })
    }
  }

  #plan(): void {
    if (this.#closed) return
    this.#timer ??= this.#clock.after(retryDelay(retryMs, this.#retries + 1), () => {
      this.#timer = undefined
      this.#retries++
      // A write that fails again plans the next attempt.
      this.flush().catch(() => undefined)
    })
  }
}

const logClosed = (): MusterError =>
  new MusterError('AGENT_STOPPING', 'the agent is stopping', { status: 503, hint: 'register again after it restarts' })

const done = (): void => undefined

const tooMany = (maxBytes: number): MusterError =>
  new MusterError('AGENT_TOO_MANY_ENTRIES', `the registrations on this agent exceed ${maxBytes} bytes`, {
    hint: 'deregister unused services and checks, or declare them in config files',
  })
