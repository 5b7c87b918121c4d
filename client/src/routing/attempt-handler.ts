import type { Duplex } from 'node:stream'
import type { Dispatcher } from 'undici'

export interface AttemptFailure {
  readonly error: NodeJS.ErrnoException
  readonly isAborted: boolean
}

interface AttemptEvents {
  /** Returns the status that the caller gets. */
  readonly onResponse: (status: number) => number
  readonly onFailure: (failure: AttemptFailure) => void
}

type Controller = Dispatcher.DispatchController
type Headers = Parameters<Required<Dispatcher.DispatchHandler>['onResponseEnd']>[1]

/** Passes the events of one attempt on to the caller's handler, except for a failure before the response. */
export class AttemptHandler implements Dispatcher.DispatchHandler {
  /** Undefined while there is no connection. */
  sentAt: number | undefined
  readonly #handler: Dispatcher.DispatchHandler
  readonly #events: AttemptEvents
  #hasResponse = false

  constructor(handler: Dispatcher.DispatchHandler, events: AttemptEvents) {
    this.#handler = handler
    this.#events = events
  }

  onRequestStart(controller: Controller, context: unknown): void {
    this.sentAt = performance.now()
    this.#handler.onRequestStart?.(controller, context)
  }

  onRequestUpgrade(controller: Controller, status: number, headers: Headers, socket: Duplex): void {
    const passedOn = this.#onResponse(status)
    this.#handler.onRequestUpgrade?.(controller, passedOn, headers, socket)
  }

  onResponseStart(controller: Controller, status: number, headers: Headers, text = ''): void {
    // An interim response, such as 100, may still be followed by a failure.
    const passedOn = status < 200 ? status : this.#onResponse(status)
    const { rawHeaders } = controller
    const resume = (): void => {
      controller.resume()
    }
    // undici would rebuild the raw headers for an older handler, and the `fetch` of Node.js 20 would then join cookies.
    if (this.#handler.onHeaders === undefined || !Array.isArray(rawHeaders))
      this.#handler.onResponseStart?.(controller, passedOn, headers, text)
    else if ((this.#handler.onHeaders(passedOn, rawHeaders as Buffer[], resume, text) as unknown) === false)
      controller.pause()
  }

  onResponseData(controller: Controller, chunk: Buffer): void {
    this.#handler.onResponseData?.(controller, chunk)
  }

  onResponseEnd(controller: Controller, trailers: Headers): void {
    this.#handler.onResponseEnd?.(controller, trailers)
  }

  onResponseError(controller: Controller | undefined, error: Error): void {
    if (this.#hasResponse && controller) this.#handler.onResponseError?.(controller, error)
    else this.#events.onFailure({ error, isAborted: controller?.aborted === true })
  }

  #onResponse(status: number): number {
    this.#hasResponse = true
    return this.#events.onResponse(status)
  }
}
