import type { ServedResponse } from '../../lib/http/messages.js'

/** Limits on responses that clients have not read yet. */
export interface UnreadLimits {
  /** Total bytes of all large responses. Further requests get 503 with Retry-After. */
  readonly bytes: number
  /** Responses up to this size are always admitted, since the connection limit bounds their total. */
  readonly small: number
  /** A client that reads nothing of a large response for this long is disconnected. */
  readonly timeoutMs: number
}

export const defaultUnreadLimits: UnreadLimits = { bytes: 256 * 1024 * 1024, small: 64 * 1024, timeoutMs: 60_000 }

interface UnreadEntry {
  readonly size: number
  readers: number
}

/** Tracks the bytes of large responses in flight. Content sent to several clients at once counts once. */
export class UnreadResponses {
  readonly #limits: UnreadLimits
  readonly #entries = new Map<object, UnreadEntry>()
  #bytes = 0

  constructor(limits: UnreadLimits = defaultUnreadLimits) {
    this.#limits = limits
  }

  /** Bytes currently held, excluding small responses. */
  get bytes(): number {
    return this.#bytes
  }

  /**
   * Whether a response is within the limit. If nothing else is held, any size is, since it could otherwise never be
   * read.
   * @param content identifies content that several responses share
   */
  fits(content: object, size: number): boolean {
    if (size <= this.#limits.small || this.#bytes === 0) return true
    return this.#entries.has(content) || this.#bytes + size <= this.#limits.bytes
  }

  /** Counts a response until it closes, unless it has ended and the kernel already has all of it. */
  track(response: ServedResponse, content: object, size: number): void {
    if (size <= this.#limits.small || response.destroyed || response.writableFinished) return
    const entry = this.#entries.get(content) ?? { size, readers: 0 }
    if (entry.readers++ === 0) {
      this.#entries.set(content, entry)
      this.#bytes += size
    }
    response.once('close', () => {
      this.#release(content, entry)
    })
    // Node.js closes the connection on timeout. Progress on a long write counts as activity.
    response.setTimeout(this.#limits.timeoutMs)
    // Must run before the Node.js listener, which detaches the socket and may set a keep-alive timeout.
    response.prependOnceListener('finish', () => {
      response.socket?.setTimeout(0)
    })
  }

  #release(content: object, entry: UnreadEntry): void {
    if (--entry.readers > 0) return
    this.#entries.delete(content)
    this.#bytes -= entry.size
  }
}
