import { noSecrets, type SecretMask } from '../text/secret-values.js'

/**
 * Retains the last `limit` bytes of a stream, using little more memory than that. A multi-byte character split by the
 * cut is dropped, and a secret is masked.
 */
export class TailBuffer {
  readonly #limit: number
  readonly #secrets: SecretMask
  /** Also covers the start of a secret that the cut splits. */
  readonly #capacity: number
  readonly #chunks: Buffer[] = []
  #retainedBytes = 0
  #total = 0

  constructor(limit: number, secrets = noSecrets) {
    this.#limit = limit
    this.#secrets = secrets
    this.#capacity = limit + secrets.reach
  }

  /** Total bytes received, including discarded ones. */
  get total(): number {
    return this.#total
  }

  push(chunk: Buffer): void {
    this.#total += chunk.length
    // Copy, since a slice would retain the whole chunk.
    const piece = chunk.length > this.#capacity ? Buffer.from(chunk.subarray(chunk.length - this.#capacity)) : chunk
    this.#chunks.push(piece)
    this.#retainedBytes += piece.length
    while (this.#chunks.length > 0 && this.#retainedBytes - (this.#chunks[0]?.length ?? 0) >= this.#capacity) {
      this.#retainedBytes -= this.#chunks.shift()?.length ?? 0
    }
    if (this.#chunks.length > 64) this.#chunks.splice(0, this.#chunks.length, Buffer.concat(this.#chunks))
  }

  /** Returns the last bytes as a string. If the stream did not end, they may stop in the middle of a secret. */
  text({ hasEnded = true } = {}): string {
    const all = Buffer.concat(this.#chunks)
    let start = Math.max(0, all.length - this.#limit)
    while (this.#total > this.#limit && start < all.length && ((all[start] ?? 0) & 0xc0) === 0x80) start++
    const before = all.toString('utf8', 0, start)
    const text = before + all.toString('utf8', start)
    const masked = this.#secrets.mask(text, before.length, hasEnded ? text.length : this.#secrets.safeLength(text))
    // Copy, since a slice would retain the whole string.
    return before === '' ? masked : Buffer.from(masked).toString()
  }

  /** Like `text`, but with a header line if output was truncated, in the format of script and Docker checks. */
  markedText(options?: { readonly hasEnded: boolean }): string {
    const text = this.text(options)
    return this.#total <= this.#limit ? text : `Captured ${this.#limit} of ${this.#total} bytes\n...\n${text}`
  }
}
