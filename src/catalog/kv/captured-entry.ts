import type { Revision } from '../../store/index.js'
import { decodeKv } from './kv-codec.js'
import type { KvEntry, LockData } from './types.js'

const unlocked: LockData = { session: '', lockIndex: 0 }

/** A KV entry as it was at one revision. Capturing it is much cheaper than decoding it, which can happen later. */
export class CapturedEntry {
  readonly key: string
  readonly #bytes: Buffer
  readonly #created: Revision
  readonly #modified: Revision
  readonly #lock: LockData

  constructor(
    key: string,
    stored: { readonly bytes: Buffer; readonly created: Revision; readonly modified: Revision },
    lock = unlocked,
  ) {
    this.key = key
    this.#bytes = stored.bytes
    this.#created = stored.created
    this.#modified = stored.modified
    this.#lock = lock
  }

  /** The size of the stored entry in bytes. */
  get size(): number {
    return this.#bytes.length
  }

  decode(): KvEntry {
    const { flags, value } = decodeKv(this.#bytes)
    const { session, lockIndex } = this.#lock
    return { key: this.key, flags, value, created: this.#created, modified: this.#modified, session, lockIndex }
  }
}
