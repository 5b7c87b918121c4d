import { dirname } from 'node:path'
import type { Clock, Timer } from '../common/clock.js'
import { errorMessage } from '../common/errors.js'
import { ensureFolder } from '../common/folder.js'
import type { Logger } from '../telemetry/index.js'
import { JournalFile } from './journal-file.js'

/**
 * Milliseconds from a change to the disk: changes of half a second travel in one write, which is what a crash may lose.
 */
const flushAfter = 500

/**
 * A map of small JSON values that survives kills and power failures, made for thousands of changes a second: they are
 * gathered for half a second. Not for anything that was acknowledged to a client, since the last {@link flushAfter} may
 * be lost: that is what {@link EntryLog} is for.
 */
export class Journal {
  readonly #clock: Clock
  readonly #log: Logger
  readonly #file: JournalFile
  readonly #dirty = new Set<string>()
  /** The last write failed, which was logged. */
  #failing = false
  #timer: Timer | undefined
  #writing: Promise<void> = Promise.resolve()
  #closed = false

  /**
   * Reads the file, if there is one. Lines that cannot be read are skipped and counted in the log: a kill may have cut
   * the last one.
   */
  constructor(path: string, clock: Clock, log: Logger) {
    this.#clock = clock
    this.#log = log
    ensureFolder(dirname(path), 0o700)
    this.#file = new JournalFile(path)
    const { lines } = this.#file.unreadable
    if (lines > 0) log.warn('skipped unreadable lines of a state file', { path, lines })
  }

  /** All values, parsed. */
  entries(): readonly (readonly [string, unknown])[] {
    return this.#file.entries()
  }

  /** Keeps a value, or forgets the key when it is undefined. An equal value costs no write. */
  set(key: string, value: unknown): void {
    if (this.#closed || !this.#file.set(key, value === undefined ? undefined : JSON.stringify(value))) return
    this.#dirty.add(key)
    this.#timer ??= this.#clock.after(flushAfter, () => {
      void this.flush()
    })
  }

  /** Resolves once all changes up to now are in the file (or could not be written, which is logged and tried again). */
  flush(): Promise<void> {
    this.#timer?.cancel()
    this.#timer = undefined
    this.#writing = this.#writing.then(() => this.#write())
    return this.#writing
  }

  /** Flushes and closes; changes after that are ignored. */
  async close(): Promise<void> {
    this.#closed = true
    await this.flush()
    await this.#file.close()
  }

  /** Ends without writing the entries that are still unwritten. */
  async discard(): Promise<void> {
    this.#closed = true
    this.#timer?.cancel()
    this.#timer = undefined
    await this.#writing
    await this.#file.close()
  }

  async #write(): Promise<void> {
    if (this.#dirty.size === 0 && !this.#file.mustRewrite) return
    const keys = [...this.#dirty]
    this.#dirty.clear()
    const { path } = this.#file
    try {
      await this.#file.write(keys)
      if (this.#failing) this.#log.info('a state file is writable again', { path })
      this.#failing = false
    } catch (error) {
      for (const key of keys) this.#dirty.add(key)
      if (!this.#failing)
        this.#log.error('failed to write a state file; retrying', {
          path,
          error: errorMessage(error),
        })
      this.#failing = true
      if (!this.#closed)
        this.#timer ??= this.#clock.after(flushAfter * 10, () => {
          void this.flush()
        })
    }
  }
}
