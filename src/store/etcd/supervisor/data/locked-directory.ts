import type { Clock } from '../../../../lib/async/clock.js'
import type { Logger } from '../../../../lib/telemetry/index.js'
import { lockDirectory, type DirectoryLock } from './directory-lock.js'
import { EtcdLogParser } from '../logs/log-parser.js'

/** An etcd directory locked by this agent, and the tail of its log. */
export class LockedDirectory {
  readonly #directory: string
  readonly #clock: Clock
  readonly #log: Logger
  #lock: DirectoryLock | undefined
  #parser: EtcdLogParser | undefined

  constructor(directory: string, clock: Clock, log: Logger) {
    this.#directory = directory
    this.#clock = clock
    this.#log = log
  }

  /** etcd's log; undefined while the directory is not locked. */
  get heard(): EtcdLogParser | undefined {
    return this.#parser
  }

  /** Whether the path still leads to the locked directory, or none is locked. */
  get isInPlace(): boolean {
    return this.#lock?.isInPlace() !== false
  }

  /** @throws MusterError ETCD_LOCKED while another process holds it */
  take(): void {
    this.#lock ??= lockDirectory(this.#directory)
    this.#parser ??= new EtcdLogParser(this.#directory, this.#clock, this.#log)
  }

  release(): void {
    this.#parser?.close()
    this.#parser = undefined
    this.#lock?.release()
    this.#lock = undefined
  }
}
