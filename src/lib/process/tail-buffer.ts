/**
 * Retains the last `limit` bytes of a stream, using little more memory than that. A multi-byte character split by the
 * cut is dropped.
 */
export class TailBuffer {
  readonly #limit: number
  readonly #chunks: Buffer[] = []
  #kept = 0
  #total = 0

  constructor(limit: number) {
    this.#limit = limit
  }

  /** Total bytes received, including discarded ones. */
  get total(): number {
    return this.#total
  }

  push(chunk: Buffer): void {
    this.#total += chunk.length
    // Copy, since a slice would retain the whole chunk.
    const piece = chunk.length > this.#limit ? Buffer.from(chunk.subarray(chunk.length - this.#limit)) : chunk
    this.#chunks.push(piece)
    this.#kept += piece.length
    while (this.#chunks.length > 0 && this.#kept - (this.#chunks[0]?.length ?? 0) >= this.#limit) {
      this.#kept -= this.#chunks.shift()?.length ?? 0
    }
    if (this.#chunks.length > 64) this.#chunks.splice(0, this.#chunks.length, Buffer.concat(this.#chunks))
  }

  /** Returns the retained bytes as a string. */
  text(): string {
    const all = Buffer.concat(this.#chunks)
    if (this.#total <= this.#limit) return all.toString('utf8')
    let start = Math.max(0, all.length - this.#limit)
    while (start < all.length && ((all[start] ?? 0) & 0xc0) === 0x80) start++
    return all.toString('utf8', start)
  }

  /** Like `text`, but with a header line if output was truncated, in the format of script and Docker checks. */
  markedText(): string {
    const text = this.text()
    return this.#total <= this.#limit ? text : `Captured ${this.#limit} of ${this.#total} bytes\n...\n${text}`
  }
}
