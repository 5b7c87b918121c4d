import type { Dispatcher } from 'undici'
import { MusterError } from '../../lib/errors.js'

/**
 * Progress callbacks for a request. In `failed`, `sent` means that the request may have been sent, so its outcome is
 * unknown.
 */
export interface Exchange {
  head?(status: number, rawHeaders: readonly string[], control: Dispatcher.DispatchController): void
  data(chunk: Buffer, control: Dispatcher.DispatchController): void
  end(): void
  failed(error: Error, sent: boolean): void
}

/** A pending request; `cancel` aborts it without notifying its listener. */
export interface InFlightRequest {
  cut(): void
  /** Whether the request has been assigned a connection. */
  readonly started: boolean
}

/** Adapts a {@link ResponseListener} to undici's handler interface. */
export class Handler implements Dispatcher.DispatchHandler, InFlightRequest {
  readonly #exchange: Exchange
  readonly #heard: () => void
  /** Called when the request finishes. */
  settled: () => void = () => undefined
  #control: Dispatcher.DispatchController | undefined
  #over = false
  #cut = false

  get started(): boolean {
    return this.#control !== undefined
  }

  constructor(exchange: Exchange, heard: () => void) {
    this.#exchange = exchange
    this.#heard = heard
  }

  cut(): void {
    if (this.#over) return
    this.#cut = true
    this.#control?.abort(new MusterError('CLUSTER_ABORTED', 'the caller went away'))
  }

  /** Aborts the request, and reports the error to its listener. */
  interrupt(error: Error): void {
    this.fail(error)
    this.#cut = true
    this.#control?.abort(error)
  }

  fail(error: Error): void {
    if (this.#over) return
    this.#finish()
    if (!this.#cut) this.#exchange.failed(error, this.#control !== undefined)
  }

  onRequestStart(control: Dispatcher.DispatchController): void {
    this.#control = control
    if (this.#cut) control.abort(new MusterError('CLUSTER_ABORTED', 'the caller went away'))
  }

  onResponseStart(control: Dispatcher.DispatchController, status: number): void {
    if (status < 200) return
    this.#heard()
    if (!this.#cut) this.#exchange.head?.(status, rawOf(control.rawHeaders), control)
  }

  onResponseData(control: Dispatcher.DispatchController, chunk: Buffer): void {
    this.#heard()
    if (!this.#cut) this.#exchange.data(chunk, control)
  }

  onResponseEnd(): void {
    if (this.#over) return
    this.#finish()
    if (!this.#cut) this.#exchange.end()
  }

  onResponseError(_control: Dispatcher.DispatchController, error: Error): void {
    this.fail(error)
  }

  #finish(): void {
    this.#over = true
    this.settled()
  }
}

const rawOf = (raw: Dispatcher.DispatchController['rawHeaders']): readonly string[] =>
  Array.isArray(raw) ? raw.map(part => (typeof part === 'string' ? part : part.toString('latin1'))) : []
