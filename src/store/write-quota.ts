import type { MusterError } from '../lib/errors.js'
import type { Replacement } from './room.js'

/**
 * The order in which a store that fills up rejects writes. `application`: the data of applications, which is rejected
 * at the quota. `operation`: what agents and operators need, which may also use the reserve. `health`: results of
 * checks, membership and deletions, which only the store itself can reject.
 */
export type WritePriority = 'application' | 'operation' | 'health'

type SizedWrite =
  | { readonly kind: 'put'; readonly key: string; readonly value: Uint8Array }
  | { readonly kind: 'delete' | 'delete-range' }

export interface WriteQuotaOptions {
  /** Bytes above the quota that writes of the priority `operation` may use. */
  readonly reserve: number
  readonly error: () => MusterError
  /** Returns the bytes that remain below the quota, for a store that can measure them at any time. */
  readonly measure?: () => number
  /** See {@link WriteQuota.missingFor}. `available` is the bytes below the quota. */
  readonly missingFor?: (replacement: Replacement, available: number) => number
}

/** With `measure`, the quota is measured again after this many bytes, in case something else has used the space. */
const measureEveryBytes = 256 * 1024

/** Rejects writes before a store is full, so that health always has room. It counts the writes between two samples. */
export class WriteQuota {
  readonly #options: WriteQuotaOptions
  /** The bytes below the quota at the last sample. Negative if the quota is exceeded. */
  #sampled: number
  #writtenSinceSample = 0
  #inFlight = 0

  constructor(options: WriteQuotaOptions) {
    this.#options = options
    this.#sampled = options.measure?.() ?? Infinity
  }

  /** Whether the writes of applications are rejected. */
  get isExhausted(): boolean {
    return this.#available <= 0
  }

  /** Records the bytes that remain below the quota. Without an argument, measures them if the store can. */
  sample(available = this.#options.measure?.()): void {
    if (available === undefined) return
    this.#sampled = available
    this.#writtenSinceSample = 0
  }

  /**
   * Returns the bytes of a transaction, which count as in flight until the caller passes them to {@link settle}.
   * @param priorityOf called only when space is short
   * @throws MusterError STORE_FULL
   */
  admit(writes: readonly SizedWrite[], priorityOf: () => WritePriority): number {
    const bytes = writes.reduce(
      (sum, write) => sum + (write.kind === 'put' ? write.key.length + write.value.length : 0),
      0,
    )
    if (bytes === 0) return 0
    if (this.#writtenSinceSample > measureEveryBytes || !this.#fits(0)) this.sample()
    if (!this.#fits(0)) {
      const priority = priorityOf()
      if (priority === 'application' || (priority === 'operation' && !this.#fits(this.#options.reserve)))
        throw this.#options.error()
    }
    this.#inFlight += bytes
    return bytes
  }

  /** Estimates how many more bytes the store needs for a replacement of many entries. Returns 0 if it fits. */
  missingFor(replacement: Replacement): number {
    this.sample()
    return Math.max(0, this.#options.missingFor?.(replacement, this.#available) ?? 0)
  }

  /** Reports the end of a write. It counts even if it failed, because its outcome may be unknown. */
  settle(bytes: number): void {
    this.#inFlight -= bytes
    this.#writtenSinceSample += bytes
  }

  get #available(): number {
    return this.#sampled - this.#writtenSinceSample
  }

  /** A sample may already include the writes in flight, so they may exceed the limit by a part of the reserve. */
  #fits(extraBytes: number): boolean {
    const available = this.#available + extraBytes
    return available > 0 && this.#inFlight < available + this.#options.reserve / 4
  }
}
