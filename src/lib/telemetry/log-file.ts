import { closeSync, fstatSync, openSync, unlinkSync, writeSync } from 'node:fs'
import { basename, dirname, extname, join, normalize, sep } from 'node:path'
import type { Clock } from '../async/clock.js'
import { errorCode, errorMessage, MusterError } from '../errors.js'
import { ensureFolder, tryListFolder } from '../fs/folder.js'
import { isDiskFailure, recordWrite } from '../fs/failed-writes.js'

/** The `log_file` and `log_rotate_*` settings. */
export interface LogFileOptions {
  /** `dir/app.log` writes `dir/app-<unix nanoseconds>.log`; `dir/` means `dir/consul.log`. */
  readonly path: string
  /** Rotate at this size in bytes; 0 means never. */
  readonly rotateBytes: number
  /** Rotate at this age in milliseconds; 0 means never. */
  readonly rotateDuration: number
  /** Number of old files to retain; 0 retains all and -1 none. */
  readonly rotateMaxFiles: number
}

/** A rotating log file. Each start and each rotation creates a new file. */
export class LogFile {
  readonly #options: LogFileOptions
  readonly #clock: Clock
  readonly #onError: (message: string) => void
  readonly #folder: string
  readonly #stem: string
  readonly #extension: string
  #current: { readonly descriptor: number; readonly name: string } | undefined
  #bytes = 0
  #openedAt = 0
  #lastStamp = 0
  #failing = false
  #hasCreatedFolder = false

  /**
   * Opens the first file, creating its directory if needed. Later failures, such as a full disk, go to `onError` once
   * until writing succeeds again; lines in between are lost.
   * @throws MusterError LOG_FILE if the file cannot be opened, unless its disk fails
   */
  constructor(options: LogFileOptions, clock: Clock, onError: (message: string) => void) {
    this.#options = options
    this.#clock = clock
    this.#onError = onError
    const path = normalize(options.path).endsWith(sep) ? join(options.path, 'consul.log') : options.path
    this.#folder = dirname(path)
    this.#extension = extname(path) === '' ? '.log' : extname(path)
    this.#stem = basename(path, extname(path))
    try {
      this.#createFolder()
      // If the clock was set back, a file named after the time would sort first, and be pruned before older ones.
      this.#lastStamp = Number((this.#ownFiles().at(-1)?.stamp ?? 0n) / 1_000_000n)
      this.#open()
    } catch (error) {
      // The first line that is written tries again, and reports the failure.
      if (isDiskFailure(error)) return
      throw new MusterError('LOG_FILE', `cannot write the log file ${options.path}: ${errorMessage(error)}`, {
        hint: 'set log_file to a path that this user can write to',
        cause: error,
      })
    }
  }

  write(line: string): void {
    try {
      if (this.#current === undefined || this.#isDue()) this.#rotate()
      const bytes = Buffer.from(line)
      for (let at = 0; at < bytes.length;) at += writeSync(this.#current?.descriptor ?? -1, bytes, at)
      this.#bytes += bytes.length
      if (this.#failing) recordWrite(this.#options.path, undefined)
      this.#failing = false
    } catch (error) {
      recordWrite(this.#options.path, error)
      if (!this.#failing) this.#onError(`cannot write the log file ${this.#options.path}: ${errorMessage(error)}`)
      this.#failing = true
    }
  }

  /**
   * Deletes the oldest files beyond the limit, and reports a failure to `onError`. A rotation does so too, but a
   * process that restarts often never rotates. Call it once no other process can be writing to this log.
   */
  prune(): void {
    const { rotateMaxFiles, path } = this.#options
    if (rotateMaxFiles === 0) return
    const old = this.#ownFiles().filter(({ name }) => name !== this.#current?.name)
    const excess = old.slice(0, Math.max(0, old.length - Math.max(0, rotateMaxFiles)))
    const error = excess.map(({ name }) => this.#tryDelete(name)).find(error => error !== undefined)
    if (error !== undefined) this.#onError(`cannot delete the old log files of ${path}: ${errorMessage(error)}`)
  }

  close(): void {
    if (this.#current === undefined) return
    const { descriptor, name } = this.#current
    this.#current = undefined
    const isEmpty = fstatSync(descriptor).size === 0
    closeSync(descriptor)
    // The empty files of failed starts would push real logs over the limit.
    if (isEmpty) this.#tryDelete(name)
  }

  /** Returns the error, unless the file is gone. */
  #tryDelete(name: string): unknown {
    try {
      unlinkSync(join(this.#folder, name))
      return undefined
    } catch (error) {
      return errorCode(error) === 'ENOENT' ? undefined : error
    }
  }

  #isDue(): boolean {
    const { rotateBytes, rotateDuration } = this.#options
    return (
      (rotateBytes > 0 && this.#bytes >= rotateBytes)
      || (rotateDuration > 0 && this.#clock.monotonic() - this.#openedAt >= rotateDuration)
    )
  }

  #createFolder(): void {
    ensureFolder(this.#folder)
    this.#hasCreatedFolder = true
  }

  #rotate(): void {
    this.close()
    if (!this.#hasCreatedFolder) this.#createFolder()
    this.prune()
    this.#open()
  }

  #open(): void {
    // Names must be unique, even within one millisecond.
    this.#lastStamp = Math.max(this.#clock.now(), this.#lastStamp + 1)
    const nanoseconds = String(BigInt(Math.round(this.#lastStamp)) * 1_000_000n).padStart(19, '0')
    const name = `${this.#stem}-${nanoseconds}${this.#extension}`
    this.#current = { descriptor: openSync(join(this.#folder, name), 'a', 0o640), name }
    this.#bytes = 0
    this.#openedAt = this.#clock.monotonic()
  }

  /** Returns this log's files, oldest first, with the nanoseconds in their names. A date has fewer digits. */
  #ownFiles(): readonly { readonly name: string; readonly stamp: bigint }[] {
    const digits = (name: string): string => name.slice(this.#stem.length + 1, name.length - this.#extension.length)
    return tryListFolder(this.#folder)
      .filter(
        name => name.startsWith(`${this.#stem}-`) && name.endsWith(this.#extension) && /^\d{19,21}$/.test(digits(name)),
      )
      .map(name => ({ name, stamp: BigInt(digits(name)) }))
      .sort((a, b) => Number(a.stamp - b.stamp))
  }
}
