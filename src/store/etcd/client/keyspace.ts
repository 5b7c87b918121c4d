import { compareText } from '../../../lib/text/text-order.js'
import { revision, type StoreEntry } from '../../store.js'
import type { EtcdKeyValue } from './protocol/etcd-messages.js'

/** The etcd key range [key, rangeEnd). */
export interface EtcdKeyRange {
  readonly key: Buffer
  readonly rangeEnd: Buffer
}

/** As an etcd range end, means no upper bound. */
const unbounded = Buffer.from([0])

/**
 * The etcd keys under a prefix. Keys that continue with NUL after the prefix are internal and hidden from the store's
 * users. Keys outside the prefix are never touched.
 */
export class Keyspace {
  /** All keys under the prefix, including internal ones. */
  readonly all: EtcdKeyRange
  /** User keys only. */
  readonly data: EtcdKeyRange
  readonly prefixBytes: number
  readonly #prefix: string
  readonly #rangeEnd: Buffer

  constructor(prefix: string) {
    this.#prefix = prefix
    this.prefixBytes = Buffer.byteLength(prefix)
    this.#rangeEnd = prefixRangeEnd(prefix)
    this.all = { key: prefix === '' ? unbounded : Buffer.from(prefix), rangeEnd: this.#rangeEnd }
    this.data = { key: this.#rangeStart(''), rangeEnd: this.#rangeEnd }
  }

  key(key: string): Buffer {
    return Buffer.from(this.#prefix + key)
  }

  /** Returns the etcd key for one of the store's own records, such as its format version. */
  internalKey(name: string): Buffer {
    return Buffer.from(`${this.#prefix}\0${name}`)
  }

  /** Returns the user key range [from, to), or undefined if it is empty. An empty `to` is unbounded. */
  range(from: string, to: string): EtcdKeyRange | undefined {
    if (to !== '' && compareText(from, to) >= 0) return undefined
    return { key: this.#rangeStart(from), rangeEnd: to === '' ? this.#rangeEnd : this.key(to) }
  }

  /** Strips the prefix from an etcd key. Returns undefined for an internal key. */
  userKey(bytes: Buffer): string | undefined {
    return bytes[this.prefixBytes] === 0 ? undefined : bytes.toString('utf8', this.prefixBytes)
  }

  /** Converts an etcd key-value pair to a store entry. */
  entry(key: string, { value, createRevision, modRevision }: EtcdKeyValue): StoreEntry {
    return { key, value: detach(value), created: revision(createRevision), modified: revision(modRevision) }
  }

  #rangeStart(from: string): Buffer {
    return this.key(from === '' ? '\u0001' : from)
  }
}

/** Returns the first key after all keys with this prefix. */
export function prefixRangeEnd(prefix: string | Buffer): Buffer {
  const end = Buffer.from(prefix)
  for (let at = end.length - 1; at >= 0; at--) {
    const byte = end[at] ?? 0
    if (byte === 0xff) continue
    end[at] = byte + 1
    return end.subarray(0, at + 1)
  }
  return unbounded
}

/**
 * Copies a long-lived value out of the receive buffer, which it would otherwise pin, unless it fills at least half of
 * that buffer.
 */
const detach = (value: Buffer): Buffer => (value.buffer.byteLength <= 2 * value.length ? value : Buffer.from(value))
