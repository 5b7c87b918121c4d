import { MusterError } from '../../lib/errors.js'

/** Limits on the response bodies retained by one stream and by all streams of an agent. */
const maxStreamBytes = 64 * 1024 * 1024
const maxTotalBytes = 128 * 1024 * 1024
/** Bodies up to this size are not counted. */
const smallBytes = 64 * 1024

/** One stream's share of {@link StreamMemory}. */
export interface StreamShare {
  /**
   * Counts a body of `bytes` for a watch in place of its previous one.
   * @throws MusterError HTTP_TOO_LARGE: 413 if the stream is at its limit, 503 if the agent is
   */
  reserve(watch: number, bytes: number): void
  release(): void
}

/** Bounds the bodies that `/v1/agent/stream` retains: each watch holds its last response to detect changes. */
export class StreamMemory {
  #total = 0

  open(): StreamShare {
    const sizes = new Map<number, number>()
    let streamBytes = 0
    let isReleased = false
    return {
      reserve: (watch, bytes) => {
        if (isReleased) return
        const counted = bytes <= smallBytes ? 0 : bytes
        const delta = counted - (sizes.get(watch) ?? 0)
        if (streamBytes + delta > maxStreamBytes) throw tooLarge(413, 'one stream', maxStreamBytes, bytes)
        if (this.#total + delta > maxTotalBytes) throw tooLarge(503, 'all streams', maxTotalBytes, bytes)
        sizes.set(watch, counted)
        streamBytes += delta
        this.#total += delta
      },
      release: () => {
        isReleased = true
        this.#total -= streamBytes
        streamBytes = 0
      },
    }
  }
}

const tooLarge = (status: number, scope: string, limit: number, bytes: number): MusterError =>
  new MusterError('HTTP_TOO_LARGE', `Response (${bytes} bytes) too large, max size for ${scope}: ${limit} bytes.`, {
    status,
    hint: 'watch less data, or use a blocking query for this request',
  })
