import type { Dispatcher } from 'undici'
import { MusterError } from '../../lib/errors.js'

/*
 * The client side of a request to another agent: receives undici's callbacks and passes the response to a listener.
 */

/** Receives the response to an outgoing request. */
export interface ResponseListener {
  head?(status: number, rawHeaders: readonly string[], control: Dispatcher.DispatchController): void
  data(chunk: Buffer, control: Dispatcher.DispatchController): void
  end(): void
  /** @param mayHaveBeenSent false if the request never got a connection and so had no effect */
  failed(error: Error, mayHaveBeenSent: boolean): void
}

/** A pending request; `cancel` aborts it without notifying its listener. */
export interface InFlightRequest {
  cancel(): void
  /** Whether the request has been assigned a connection. */
  readonly hasConnection: boolean
}

/** Adapts a {@link ResponseListener} to undici's handler interface. */
export class UndiciHandler implements Dispatcher.DispatchHandler, InFlightRequest {
  readonly #listener: ResponseListener
  /** Called whenever response headers or data arrive, which shows that the peer is alive. */
  readonly #onActivity: () => void
  /** Called when the request finishes. */
  onSettled: () => void = () => undefined
  #control: Dispatcher.DispatchController | undefined
  #isFinished = false
  #isCanceled = false

  get hasConnection(): boolean {
    return this.#control !== undefined
  }

  constructor(listener: ResponseListener, onActivity: () => void) {
    this.#listener = listener
    this.#onActivity = onActivity
  }

  cancel(): void {
    if (this.#isFinished) return
    this.#isCanceled = true
    this.#control?.abort(new MusterError('CLUSTER_ABORTED', 'the caller went away'))
  }

  /** Aborts the request, and reports the error to its listener. */
  interrupt(error: Error): void {
    this.fail(error)
    this.#isCanceled = true
    this.#control?.abort(error)
  }

  /** Reports the error to the listener without aborting, for a request that has already failed or was never sent. */
  fail(error: Error): void {
    if (this.#isFinished) return
    this.#finish()
    if (!this.#isCanceled) this.#listener.failed(error, this.#control !== undefined)
  }

  onRequestStart(control: Dispatcher.DispatchController): void {
    this.#control = control
    if (this.#isCanceled) control.abort(new MusterError('CLUSTER_ABORTED', 'the caller went away'))
  }

  onResponseStart(control: Dispatcher.DispatchController, status: number): void {
    if (status < 200) return
    this.#onActivity()
    if (!this.#isCanceled) this.#listener.head?.(status, headerStrings(control.rawHeaders), control)
  }

  onResponseData(control: Dispatcher.DispatchController, chunk: Buffer): void {
    this.#onActivity()
    if (!this.#isCanceled) this.#listener.data(chunk, control)
  }

  onResponseEnd(): void {
    if (this.#isFinished) return
    this.#finish()
    if (!this.#isCanceled) this.#listener.end()
  }

  onResponseError(_control: Dispatcher.DispatchController, error: Error): void {
    this.fail(error)
  }

  #finish(): void {
    this.#isFinished = true
    this.onSettled()
  }
}

const headerStrings = (raw: Dispatcher.DispatchController['rawHeaders']): readonly string[] =>
  Array.isArray(raw) ? raw.map(part => (typeof part === 'string' ? part : part.toString('latin1'))) : []
