import { errorMessage } from '../../../lib/errors.js'
import type { WatchedStream } from './stream-watchdog.js'
import { viewKey, viewMethods, type ViewStreamRequest, type ViewSubscriptionRequest } from './view-messages.js'
import type { ViewsOptions } from './views-types.js'

/** Reports to the server of a feed's stream which views to add and remove, one request at a time. */
export class FeedSubscriptions {
  readonly #options: ViewsOptions
  readonly #stream: () => WatchedStream | undefined
  readonly #pendingAdds = new Map<string, ViewSubscriptionRequest>()
  #pendingRemovals: ViewSubscriptionRequest[] = []
  #isSending = false

  constructor(options: ViewsOptions, stream: () => WatchedStream | undefined) {
    this.#options = options
    this.#stream = stream
  }

  add(request: ViewSubscriptionRequest): void {
    this.#pendingAdds.set(viewKey(request), request)
  }

  remove(request: ViewSubscriptionRequest): void {
    this.#pendingAdds.delete(viewKey(request))
    if (this.#stream() !== undefined) this.#pendingRemovals.push({ ...request, index: 0, token: '' })
  }

  /** Returns the request that opens a stream with all views. It replaces the pending changes. */
  restart(stream: WatchedStream, views: readonly ViewSubscriptionRequest[]): unknown {
    this.#clear()
    // Needed for a rolling upgrade from 0.8.0, whose servers send status lines only on request.
    const request = { ...this.#request(stream, views, []), withStatus: true }
    return viewMethods.stream.encodeRequest(request)
  }

  /** Sends the pending changes if the stream is open. */
  async send(): Promise<void> {
    const { rpc, log } = this.#options
    if (this.#isSending) return
    this.#isSending = true
    // Batch the requests made in the same tick.
    await Promise.resolve()
    for (let stream = this.#stream(); stream !== undefined && this.#canSend(stream); stream = this.#stream()) {
      const request = this.#request(stream, [...this.#pendingAdds.values()], this.#pendingRemovals)
      this.#clear()
      try {
        await viewMethods.update.call(rpc, stream.address, request, {
          signal: stream.controller.signal,
          timeout: rpc.timings.patienceMs,
        })
      } catch (error) {
        log.debug('failed to request views', { server: stream.address, error: errorMessage(error) })
        // The next stream requests all views anyway.
        stream.controller.abort()
      }
    }
    this.#isSending = false
  }

  #canSend({ statusCount, controller }: WatchedStream): boolean {
    return statusCount > 0 && !controller.signal.aborted && this.#pendingAdds.size + this.#pendingRemovals.length > 0
  }

  #clear(): void {
    this.#pendingAdds.clear()
    this.#pendingRemovals = []
  }

  #request(
    { id }: WatchedStream,
    add: readonly ViewSubscriptionRequest[],
    remove: readonly ViewSubscriptionRequest[],
  ): ViewStreamRequest {
    const { datacenter, rateLimit } = this.#options
    return { stream: id, add, remove, rateLimit: rateLimit?.(), datacenter }
  }
}
