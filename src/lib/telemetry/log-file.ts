import { closeSync, openSync, readdirSync, unlinkSync, writeSync } from 'node:fs'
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
  #descriptor: number | undefined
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
      this.#lastStamp = Number((this.#ownFiles(tryListFolder(this.#folder)).at(-1)?.stamp ?? 0n) / 1_000_000n)
      this.#pruneAtStart()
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
      if (this.#descriptor === undefined || this.#isDue()) this.#rotate()
      const bytes = Buffer.from(line)
      for (let at = 0; at < bytes.length;) at += writeSync(this.#descriptor ?? -1, bytes, at)
      this.#bytes += bytes.length
      if (this.#failing) recordWrite(this.#options.path, undefined)
      this.#failing = false
    } catch (error) {
      recordWrite(this.#options.path, error)
      if (!this.#failing) this.#onError(`cannot write the log file ${this.#options.path}: ${errorMessage(error)}`)
      this.#failing = true
    }
  }

  close(): void {
    if (this.#descriptor !== undefined) closeSync(this.#descriptor)
    this.#descriptor = undefined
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
    this.#prune()
    this.#open()
  }

  #open(): void {
    // Names must be unique, even within one millisecond.
    this.#lastStamp = Math.max(this.#clock.now(), this.#lastStamp + 1)
    const name = `${this.#stem}-${BigInt(Math.round(this.#lastStamp)) * 1_000_000n}${this.#extension}`
    this.#descriptor = openSync(join(this.#folder, name), 'a', 0o640)
    this.#bytes = 0
    this.#openedAt = this.#clock.monotonic()
  }

  /** Returns this log's files, oldest first, with the nanoseconds in their names. */
  #ownFiles(names: readonly string[]): readonly { readonly name: string; readonly stamp: bigint }[] {
    const digits = (name: string): string => name.slice(this.#stem.length + 1, name.length - this.#extension.length)
    return names
      .filter(
        name => name.startsWith(`${this.#stem}-`) && name.endsWith(this.#extension) && /^\d{1,21}$/.test(digits(name)),
      )
      .map(name => ({ name, stamp: BigInt(digits(name)) }))
      .sort((a, b) => Number(a.stamp - b.stamp))
  }

  /** A process that restarts often never rotates. A file that cannot be deleted must not prevent the start. */
  #pruneAtStart(): void {
    try {
      this.#prune()
    } catch (error) {
      this.#onError(`cannot delete the old log files of ${this.#options.path}: ${errorMessage(error)}`)
    }
  }

  /** Removes this log's oldest files, by the timestamps in their names. */
  #prune(): void {
    const { rotateMaxFiles } = this.#options
    if (rotateMaxFiles === 0) return
    const ours = this.#ownFiles(readdirSync(this.#folder))
    for (const { name } of ours.slice(0, Math.max(0, ours.length - Math.max(0, rotateMaxFiles)))) {
      try {
        unlinkSync(join(this.#folder, name))
      } catch (error) {
        // The file may have been deleted in the meantime.
        if (errorCode(error) !== 'ENOENT') throw error
      }
    }
  }
}
