import { closeSync, fstatSync, ftruncateSync, openSync, readFileSync, readSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import type { Clock, Timer } from '../../../../lib/async/clock.js'
import { unlessThrows } from '../../../../lib/errors.js'
import { readSmallFile } from '../../../../lib/fs/small-files.js'
import { recordedSync } from '../../../../lib/fs/failed-writes.js'
import { parseLine, type EtcdLine } from './log-line.js'

const readIntervalMs = 200
/** Sizes in bytes at which the file is truncated: when etcd is idle, and unconditionally. */
const truncateAtBytes = { whenIdle: 4 * 2 ** 20, always: 32 * 2 ** 20 }
/** Read size in bytes, and the maximum line length. */
const chunkSize = 65_536
/** Fixed width of the saved position, so that each write fully overwrites the last. */
const positionDigits = 15

const logFile = (directory: string): string => join(directory, 'etcd.log')
const positionFile = (directory: string): string => join(directory, 'etcd.log.position')

/** Opens the descriptor that etcd logs to. Append mode lets the file be truncated while etcd has it open. */
export const openLogForWriting = (directory: string): number => openSync(logFile(directory), 'a', 0o600)

/** Returns the whole log file; '' if it does not exist. */
export const readLog = (directory: string): string => unlessThrows(() => readFileSync(logFile(directory), 'utf8')) ?? ''

/**
 * Tails etcd's log. The read position is saved in a sibling file, so that the next agent resumes there. A large log is
 * truncated right after its last line is read. A line written in between would be lost, so truncation prefers an idle
 * moment.
 */
export class LogTail {
  readonly #directory: string
  readonly #file: number
  readonly #positionFile: number
  readonly #clock: Clock
  readonly #onLine: (line: EtcdLine) => void
  readonly #chunk = Buffer.alloc(chunkSize)
  #position: number
  #partialLine = Buffer.alloc(0)
  #timer: Timer | undefined
  #closed = false

  constructor(directory: string, clock: Clock, onLine: (line: EtcdLine) => void) {
    this.#directory = directory
    // Create the position file if it is missing, then reopen it: append mode cannot overwrite.
    closeSync(openSync(positionFile(directory), 'a+', 0o600))
    this.#file = openSync(logFile(directory), 'a+', 0o600)
    this.#positionFile = openSync(positionFile(directory), 'r+')
    this.#clock = clock
    this.#onLine = onLine
    const stored = Number(readSmallFile(positionFile(directory))?.trim() ?? '0')
    // Start over if the file was truncated by another process, or by an agent killed before it saved the position.
    this.#position = Number.isSafeInteger(stored) && stored <= fstatSync(this.#file).size ? stored : 0
    this.#scheduleRead()
  }

  /** Reads all new lines now, then saves the position or truncates the file. */
  drain(): void {
    if (this.#closed) return
    const before = this.#position
    const chunk = this.#chunk
    for (;;) {
      const bytesRead = readSync(this.#file, chunk, 0, chunk.length, this.#position + this.#partialLine.length)
      if (bytesRead === 0) break
      this.#splitLines(Buffer.concat([this.#partialLine, chunk.subarray(0, bytesRead)]))
    }
    const { size } = fstatSync(this.#file)
    const isIdle = this.#position === before && this.#partialLine.length === 0
    if (size === this.#position && (size > truncateAtBytes.always || (size > truncateAtBytes.whenIdle && isIdle)))
      this.#savePosition(true)
    else if (this.#position !== before) this.#savePosition(false)
  }

  close(): void {
    if (this.#closed) return
    this.drain()
    this.#closed = true
    this.#timer?.cancel()
    closeSync(this.#file)
    closeSync(this.#positionFile)
  }

  #splitLines(bytes: Buffer): void {
    let from = 0
    for (let end = bytes.indexOf(10); end !== -1; end = bytes.indexOf(10, from)) {
      this.#emitLine(bytes.subarray(from, end))
      from = end + 1
    }
    // Bound the buffer in case a line never ends.
    if (bytes.length - from >= chunkSize) {
      this.#emitLine(bytes.subarray(from))
      from = bytes.length
    }
    this.#position += from
    this.#partialLine = Buffer.from(bytes.subarray(from))
  }

  #emitLine(line: Buffer): void {
    const text = line.toString('utf8').trim()
    if (text !== '') this.#onLine(parseLine(text))
  }

  /** A disk that fails must not stop the reading. At worst, the next agent reads some lines again. */
  #savePosition(truncates: boolean): void {
    try {
      recordedSync(positionFile(this.#directory), () => {
        if (truncates) this.#truncate()
        writeSync(this.#positionFile, `${String(this.#position).padStart(positionDigits)}\n`, 0)
      })
    } catch {
      // The failure is recorded.
    }
  }

  #truncate(): void {
    ftruncateSync(this.#file, 0)
    this.#position = 0
    this.#partialLine = Buffer.alloc(0)
  }

  #scheduleRead(): void {
    this.#timer = this.#clock.after(readIntervalMs, () => {
      this.drain()
      this.#scheduleRead()
    })
  }
}
