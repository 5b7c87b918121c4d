import type { Clock } from '../../../../lib/async/clock.js'
import type { Logger } from '../../../../lib/telemetry/index.js'
import { indicatesRemoval } from './exit-cause.js'
import { startsCrashReport } from './go-crash.js'
import { parseLine, type EtcdLine } from './log-line.js'
import { LogTail, readLog } from './log-tail.js'
import { parseStartupPosition, type StartupPosition } from '../startup-fallback.js'

const maxRetainedLines = 200

/** Tails etcd's log, copies it to the agent's log, and extracts facts that are available only there. */
export class EtcdLogParser {
  readonly #tail: LogTail
  readonly #log: Logger
  readonly #directory: string
  readonly #onSnapshot: () => void
  #lines: EtcdLine[] = []
  #startupPosition: StartupPosition | undefined
  #servesPeers = false
  /**
   * Whether the cluster removed this member. etcd then logs misleading errors as it exits, and the agent reports the
   * real cause.
   */
  #isRemoved = false

  /** @param onSnapshot called when etcd has replaced its data with a snapshot from the leader */
  constructor(directory: string, clock: Clock, log: Logger, onSnapshot: () => void = () => undefined) {
    this.#onSnapshot = onSnapshot
    this.#log = log
    this.#directory = directory
    this.#tail = new LogTail(directory, clock, line => {
      this.#onLine(line)
    })
  }

  /** The most recent lines of etcd's current run. */
  get lines(): readonly EtcdLine[] {
    this.#tail.drain()
    return this.#lines
  }

  /** The Raft term and indexes that etcd logged when it started from its data; undefined until it has. */
  get startupPosition(): StartupPosition | undefined {
    return this.#startupPosition
  }

  /** Whether etcd has started serving its peers. */
  get servesPeers(): boolean {
    this.#tail.drain()
    return this.#servesPeers
  }

  /** Resets for a new run. Call only while etcd is not running. */
  reset(): void {
    this.#tail.drain()
    this.#lines = []
    this.#startupPosition = undefined
    this.#servesPeers = false
    this.#isRemoved = false
  }

  /** Recovers the startup Raft position from the log of an etcd that a previous agent started. */
  recoverStartupPosition(): void {
    this.#tail.drain()
    const lines = readLog(this.#directory)
      .split('\n')
      .filter(line => line.includes('newRaft '))
    this.#startupPosition = parseStartupPosition(parseLine(lines.at(-1) ?? '').message)
  }

  close(): void {
    this.#tail.close()
  }

  #onLine(line: EtcdLine): void {
    this.#isRemoved ||= indicatesRemoval(line)
    this.#log[this.#isRemoved ? 'debug' : line.level](line.message, line.fields)
    this.#retain(line)
    this.#startupPosition = parseStartupPosition(line.message) ?? this.#startupPosition
    if (line.message === 'serving peer traffic') this.#servesPeers = true
    if (line.message === 'applied snapshot') this.#onSnapshot()
  }

  /** A crash report can be longer than the limit. Its start is retained, because that has the cause. */
  #retain(line: EtcdLine): void {
    const [oldest] = this.#lines
    if (oldest !== undefined && this.#lines.length === maxRetainedLines) {
      if (startsCrashReport(oldest)) return
      this.#lines.shift()
    }
    this.#lines.push(line)
  }
}
