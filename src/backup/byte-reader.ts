import type { Hash } from 'node:crypto'

/** Reads exact byte counts from a stream of arbitrary chunks, pulling no more chunks than needed. */
export class ByteReader {
  /** While set, receives every byte that is read. */
  hash: Hash | undefined
  readonly #chunks: AsyncIterator<Buffer>
  readonly #onRead: ((bytes: number) => void) | undefined
  #chunk: Buffer = Buffer.alloc(0)
  #bytesReceived = 0

  /** @param onRead called after each chunk with the total bytes received */
  constructor(chunks: AsyncIterable<Buffer>, onRead?: (bytes: number) => void) {
    this.#chunks = chunks[Symbol.asyncIterator]()
    this.#onRead = onRead
  }

  async atEnd(): Promise<boolean> {
    while (this.#chunk.length === 0) {
      const next = await this.#chunks.next()
      if (next.done === true) return true
      this.#chunk = next.value
      this.#bytesReceived += next.value.length
      this.#onRead?.(this.#bytesReceived)
    }
    return false
  }

  /**
   * Reads the next `count` bytes.
   * @throws Error if the stream ends first
   */
  async read(count: number): Promise<Buffer> {
    const parts: Buffer[] = []
    for (let remaining = count; remaining > 0;) {
      if (this.#chunk.length === 0 && (await this.atEnd())) throw new Error('unexpected EOF')
      const part = this.#chunk.subarray(0, remaining)
      this.#chunk = this.#chunk.subarray(part.length)
      remaining -= part.length
      parts.push(part)
    }
    const bytes = Buffer.concat(parts, count)
    this.hash?.update(bytes)
    return bytes
  }
}
