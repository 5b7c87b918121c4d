import { afterInput } from '../../../lib/async/after-input.js'
import type { Timer } from '../../../lib/async/clock.js'
import type { StreamStatus } from './view-messages.js'
import type { ViewsOptions } from './views-types.js'

/** After this many status intervals without a line, the selector checks its server. */
const lateAfter = 1.5
/**
 * A stream is overdue after this many status intervals without a line. A large view on a slow link can take longer than
 * that, so the limit doubles whenever an overdue stream is closed before its fourth status line. The limit returns to
 * `min` once a stream has received four status lines.
 */
const silenceLimit = { min: 2.5, max: 40 }

export interface WatchedStream {
  readonly id: string
  readonly address: string
  readonly controller: AbortController
  /** The number of status lines received. */
  statusCount: number
  /** The last status line: the `age` of the server's data, and the time until the `next` status, both in ms. */
  status: StreamStatus
  lastLineAt: number
  isOverdue: boolean
}

/**
 * Detects an overdue view stream. The stream is closed only if its server responds to other requests and no large
 * bodies are arriving, which shows that the stream's connection is broken.
 */
export class StreamWatchdog {
  readonly #deps: Pick<ViewsOptions, 'rpc' | 'servers' | 'clock'>
  readonly #onOverdue: () => void
  #silenceLimit = silenceLimit.min
  #timer: Timer | undefined

  constructor(deps: Pick<ViewsOptions, 'rpc' | 'servers' | 'clock'>, onOverdue: () => void) {
    this.#deps = deps
    this.#onOverdue = onOverdue
  }

  /** Replaces the watched stream. Call it again when the stream has reported its status interval. */
  watch(stream: WatchedStream): void {
    this.stop()
    this.#check(stream, false)
  }

  stop(): void {
    this.#timer?.cancel()
  }

  /** @param wasSuspect whether the stream was overdue at the last check, although its server responded */
  #check(stream: WatchedStream, wasSuspect: boolean): void {
    const { rpc, servers, clock } = this.#deps
    const { address, status, lastLineAt, statusCount } = stream
    if (statusCount > 3) this.#silenceLimit = silenceLimit.min
    const silentMs = clock.monotonic() - lastLineAt
    const lateMs = status.next * lateAfter
    const overdueMs = status.next * this.#silenceLimit
    const { isInContact, isBusy, isDelivering } = rpc.health(address)
    stream.isOverdue = silentMs >= overdueMs
    const isSuspect = stream.isOverdue && isInContact && !isDelivering
    // In a large cluster, a new stream may be waiting for its connection.
    const mayBeQueued = isBusy || (statusCount === 0 && rpc.timings.isLargeCluster)
    if (wasSuspect && isSuspect && (!mayBeQueued || silentMs >= overdueMs + rpc.timings.patienceMs)) {
      if (statusCount <= 3) this.#silenceLimit = Math.min(silenceLimit.max, 2 * this.#silenceLimit)
      stream.controller.abort()
      return
    }
    if (silentMs >= lateMs) servers.failed()
    if (stream.isOverdue && (statusCount > 0 || servers.isDown)) this.#onOverdue()
    // Once the stream is overdue, wait long enough for the selector's check of its server to time out.
    const delay = stream.isOverdue
      ? rpc.timings.heartbeatTimeoutMs
      : (silentMs < lateMs ? lateMs : overdueMs) - silentMs
    this.#timer = afterInput(clock, delay, () => {
      this.#check(stream, isSuspect)
    })
  }
}
