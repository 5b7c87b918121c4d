import type { Clock } from '../../lib/async/clock.js'

/** Limits in bytes: one chunk, the buffered output at which the process is paused, and the total output sent. */
const maxBytes = { chunk: 16 * 1024, buffered: 64 * 1024, total: 4 * 1024 * 1024 }
/** Output within this many milliseconds of the first byte is sent in the same chunk. */
const batchMs = 100

/**
 * A job's output, read in chunks that end at a line break if possible, otherwise at a character boundary. Output beyond
 * 4 MiB is counted and dropped, so that the process keeps running.
 */
export class JobOutput {
  readonly #clock: Clock
  #buffer = Buffer.alloc(0)
  #total = 0
  #retained = 0
  #ended = false
  #wake: () => void = () => undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Whether the process should be paused until output is read. */
  get full(): boolean {
    return this.#buffer.length >= maxBytes.buffered
  }

  push(chunk: Buffer): void {
    const fitting = chunk.subarray(0, Math.max(0, maxBytes.total - this.#retained))
    this.#total += chunk.length
    this.#retained += fitting.length
    this.#buffer = Buffer.concat([this.#buffer, fitting])
    this.#wake()
  }

  end(): void {
    if (this.#ended) return
    this.#ended = true
    if (this.#total > this.#retained)
      this.#buffer = Buffer.concat([
        this.#buffer,
        Buffer.from(`\n[${this.#retained} of ${this.#total} bytes are shown]`),
      ])
    this.#wake()
  }

  /** Returns the next chunk: an empty one after `ms` without output, and undefined after the last. */
  async next(ms: number): Promise<Buffer | undefined> {
    if (!this.#isReady('any-output')) await this.#until('any-output', ms)
    if (this.#buffer.length > 0) await this.#until('full-chunk', batchMs)
    if (this.#buffer.length === 0) return this.#ended ? undefined : this.#buffer
    const size =
      this.#ended && this.#buffer.length <= maxBytes.chunk
        ? this.#buffer.length
        : cutBefore(this.#buffer.subarray(0, maxBytes.chunk), this.#buffer.length > maxBytes.chunk)
    const chunk = this.#buffer.subarray(0, size)
    this.#buffer = this.#buffer.subarray(size)
    return chunk
  }

  #isReady(condition: 'any-output' | 'full-chunk'): boolean {
    return this.#ended || this.#buffer.length > (condition === 'any-output' ? 0 : maxBytes.chunk)
  }

  async #until(condition: 'any-output' | 'full-chunk', ms: number): Promise<void> {
    await new Promise<void>(resolve => {
      const done = (): void => {
        timer.cancel()
        this.#wake = () => undefined
        resolve()
      }
      const timer = this.#clock.after(ms, done)
      this.#wake = () => {
        if (this.#isReady(condition)) done()
      }
      this.#wake()
    })
  }
}

/**
 * Returns where to end a chunk: after its last line if more output follows, otherwise before an incomplete character.
 */
function cutBefore(chunk: Buffer, full: boolean): number {
  const line = full ? chunk.lastIndexOf(0x0a) + 1 : 0
  if (line > 0) return line
  // A UTF-8 character has at most four bytes, and its first byte encodes the length.
  for (let back = 1; back <= Math.min(4, chunk.length); back++) {
    const byte = chunk[chunk.length - back] ?? 0
    if ((byte & 0xc0) === 0x80) continue
    const length = byte >= 0xf0 ? 4 : byte >= 0xe0 ? 3 : byte >= 0xc0 ? 2 : 1
    return length > back && chunk.length > back ? chunk.length - back : chunk.length
  }
  return chunk.length
}
