import { lockWithOwnerFile, type DirectoryLock } from '../../../../lib/fs/directory-lock.js'
import type { EtcdLogParser } from '../logs/log-parser.js'

/** Locks etcd's directory against other agents with an `owner.json` file, and tails etcd's log while it is locked. */
export class LockedDirectory {
  readonly #directory: string
  readonly #openLog: () => EtcdLogParser
  #lock: DirectoryLock | undefined
  #parser: EtcdLogParser | undefined

  constructor(directory: string, openLog: () => EtcdLogParser) {
    this.#directory = directory
    this.#openLog = openLog
  }

  /** Undefined while the directory is not locked. */
  get logParser(): EtcdLogParser | undefined {
    return this.#parser
  }

  /** Whether the path still leads to the locked directory, or none is locked. */
  get isIntact(): boolean {
    return this.#lock?.isIntact() !== false
  }

  /** @throws MusterError ETCD_LOCKED while another process holds it */
  acquire(): void {
    this.#lock ??= lockWithOwnerFile(this.#directory, 'ETCD_LOCKED')
    this.#parser ??= this.#openLog()
  }

  release(): void {
    this.#parser?.close()
    this.#parser = undefined
    this.#lock?.release()
    this.#lock = undefined
  }
}
