import { MusterError } from '../../lib/errors.js'
import { findHeader, type OutgoingRequest, type ResponseListener } from './outgoing-request.js'
import type { Peers } from './peers.js'
import { decodeError, headers } from './protocol.js'
import { canceledError, unreachable } from './unreachable.js'

/** Maximum line length in characters; many times the largest service of a large cluster. */
const maxLineLength = 64 * 1024 * 1024

/**
 * Sends a streaming RPC and passes each line of its response to `onValue` as parsed JSON. Empty lines are keepalives,
 * and a line that starts with `!` is an error. Resolves when the peer ends the stream without one.
 */
export function readLines(
  peers: Peers,
  address: string,
  request: OutgoingRequest,
  onValue: (value: unknown) => void,
  signal: AbortSignal,
): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal.aborted) throw canceledError
    let isSettled = false
    const finish = (error?: Error): void => {
      if (isSettled) return
      isSettled = true
      signal.removeEventListener('abort', onAbort)
      inFlight.cancel()
      if (error === undefined) resolve()
      else reject(error)
    }
    const onAbort = (): void => {
      finish(canceledError)
    }
    const receive = (value: unknown): void => {
      if (!isSettled) onValue(value)
    }
    signal.addEventListener('abort', onAbort)
    const inFlight = peers.send(address, request, new LineReader(address, receive, finish))
  })
}

class LineReader implements ResponseListener {
  readonly #address: string
  readonly #onValue: (value: unknown) => void
  readonly #finish: (error?: Error) => void
  readonly #decoder = new TextDecoder()
  #buffer = ''
  #status = 0
  #error: Error | undefined

  constructor(address: string, onValue: (value: unknown) => void, finish: (error?: Error) => void) {
    this.#address = address
    this.#onValue = onValue
    this.#finish = finish
  }

  head(status: number, rawHeaders: readonly string[]): void {
    this.#status = status
    if (findHeader(rawHeaders, headers.protocol) === undefined) {
      this.#finish(
        new MusterError('CLUSTER_PROTOCOL', `the server at ${this.#address} does not speak muster's protocol`, {
          status: 400,
        }),
      )
    }
  }

  data(chunk: Buffer): void {
    this.#buffer += this.#decoder.decode(chunk, { stream: true })
    if (this.#status >= 300) return
    if (this.#buffer.length > maxLineLength) {
      this.#finish(new MusterError('CLUSTER_TOO_LARGE', `a response line is longer than ${maxLineLength} characters`))
      return
    }
    const end = this.#buffer.lastIndexOf('\n')
    if (end < 0) return
    const lines = this.#buffer.slice(0, end).split('\n')
    this.#buffer = this.#buffer.slice(end + 1)
    try {
      for (const line of lines) this.#parseLine(line)
    } catch (error) {
      this.#finish(new MusterError('CLUSTER_INTERNAL', `what ${this.#address} sent cannot be used`, { cause: error }))
    }
  }

  end(): void {
    if (this.#status >= 300) this.#finish(decodeError(this.#status, this.#buffer))
    else if (this.#buffer !== '')
      this.#finish(unreachable(this.#address, true, new Error('the response was truncated')))
    else this.#finish(this.#error)
  }

  failed(error: Error, mayHaveBeenSent: boolean): void {
    this.#finish(unreachable(this.#address, mayHaveBeenSent, error))
  }

  #parseLine(line: string): void {
    if (line === '') return
    if (line.startsWith('!')) this.#error = decodeError(500, line.slice(1))
    else this.#onValue(JSON.parse(line))
  }
}
