import { dirname } from 'node:path'
import type { Clock, Timer } from '../../lib/async/clock.js'
import { errorMessage } from '../../lib/errors.js'
import { ensureFolder } from '../../lib/fs/folder.js'
import { writeOrRetry } from '../../lib/fs/failed-writes.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { JournalFile } from './journal-file.js'

/** Changes are batched for this many milliseconds, which is also what a crash may lose. */
const flushDelayMs = 500

/**
 * A persistent map of small JSON values that handles thousands of changes per second by batching writes. A crash or
 * power failure may lose the last {@link flushDelayMs} milliseconds, so use {@link EntryLog} for anything that is
 * acknowledged to a client.
 */
export class Journal {
  readonly #clock: Clock
  readonly #log: Logger
  readonly #file: JournalFile
  readonly #dirty = new Set<string>()
  /** Whether the last write failed. The failure is logged only once. */
  #failing = false
  #timer: Timer | undefined
  #writing: Promise<void> = Promise.resolve()
  #closed = false

  /**
   * Loads the file if it exists. Skips unreadable lines and logs their count, since a crash may have truncated the last
   * one.
   */
  constructor(path: string, clock: Clock, log: Logger) {
    this.#clock = clock
    this.#log = log
    writeOrRetry(dirname(path), () => {
      ensureFolder(dirname(path), 0o700)
    })
    this.#file = new JournalFile(path)
    const { lines } = this.#file.unreadable
    if (lines > 0) log.warn('skipped unreadable lines of a state file', { path, lines })
  }

  /** All values, parsed. */
  entries(): readonly (readonly [string, unknown])[] {
    return this.#file.entries()
  }

  /** Sets a value, or deletes the key if it is undefined. An unchanged value causes no write. */
  set(key: string, value: unknown): void {
    if (this.#closed || !this.#file.set(key, value === undefined ? undefined : JSON.stringify(value))) return
    this.#dirty.add(key)
    this.#timer ??= this.#clock.after(flushDelayMs, () => {
      void this.flush()
    })
  }

  /** Resolves when all changes so far are written. A failed write also resolves; it is logged and retried. */
  flush(): Promise<void> {
    this.#timer?.cancel()
    this.#timer = undefined
    this.#writing = this.#writing.then(() => this.#write())
    return this.#writing
  }

  /** Flushes and closes. Later changes are ignored. */
  async close(): Promise<void> {
    this.#closed = true
    await this.flush()
    await this.#file.close()
  }

  /** Closes without writing pending changes. */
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
        this.#timer ??= this.#clock.after(flushDelayMs * 10, () => {
          void this.flush()
        })
    }
  }
}
