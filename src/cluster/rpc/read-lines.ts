import { MusterError } from '../../lib/errors.js'
import type { OutgoingRequest, Pools } from './pools.js'
import type { Exchange, InFlightRequest } from './request-handler.js'
import { decodeError, headers } from './protocol.js'
import { unreachable } from './unreachable.js'

/** Maximum line length in characters; many times the largest service of a large cluster. */
const maxLineLength = 64 * 1024 * 1024

/** Reads a line-delimited response; see `write-lines.ts`. */
export function readLines(
  pools: Pools,
  address: string,
  request: OutgoingRequest,
  on: (value: unknown) => void,
  signal: AbortSignal,
): Promise<void> {
  return new Promise((resolve, reject) => {
    let underWay: InFlightRequest | undefined
    let over = false
    const finish = (error?: Error): void => {
      if (over) return
      over = true
      signal.removeEventListener('abort', leave)
      underWay?.cut()
      if (error === undefined) resolve()
      else reject(error)
    }
    const leave = (): void => {
      finish(new MusterError('CLUSTER_ABORTED', 'the RPC was canceled'))
    }
    if (signal.aborted) {
      leave()
      return
    }
    signal.addEventListener('abort', leave)
    void pools
      .send(
        address,
        'long',
        request,
        new Lines(
          address,
          value => {
            if (!over) on(value)
          },
          finish,
        ),
      )
      .then(started => {
        underWay = started
        if (over) started.cut()
      })
  })
}

class Lines implements Exchange {
  readonly #address: string
  readonly #on: (value: unknown) => void
  readonly #finish: (error?: Error) => void
  readonly #decoder = new TextDecoder()
  #rest = ''
  #status = 0
  #fault: Error | undefined

  constructor(address: string, on: (value: unknown) => void, finish: (error?: Error) => void) {
    this.#address = address
    this.#on = on
    this.#finish = finish
  }

  head(status: number, rawHeaders: readonly string[]): void {
    this.#status = status
    if (!rawHeaders.some((name, i) => i % 2 === 0 && name.toLowerCase() === headers.protocol)) {
      this.#finish(
        new MusterError('CLUSTER_PROTOCOL', `the server at ${this.#address} does not speak muster's protocol`, {
          status: 400,
        }),
      )
    }
  }

  data(chunk: Buffer): void {
    this.#rest += this.#decoder.decode(chunk, { stream: true })
    if (this.#status >= 300) return
    if (this.#rest.length > maxLineLength) {
      this.#finish(new MusterError('CLUSTER_TOO_LARGE', `a response line is longer than ${maxLineLength} characters`))
      return
    }
    const end = this.#rest.lastIndexOf('\n')
    if (end < 0) return
    const lines = this.#rest.slice(0, end).split('\n')
    this.#rest = this.#rest.slice(end + 1)
    try {
      for (const line of lines) this.#take(line)
    } catch (error) {
      this.#finish(new MusterError('CLUSTER_INTERNAL', `what ${this.#address} sent cannot be used`, { cause: error }))
    }
  }

  end(): void {
    if (this.#status >= 300) this.#finish(decodeError(this.#status, this.#rest))
    else if (this.#rest !== '') this.#finish(unreachable(this.#address, true, new Error('the response was truncated')))
    else this.#finish(this.#fault)
  }

  failed(error: Error, sent: boolean): void {
    this.#finish(unreachable(this.#address, sent, error))
  }

  #take(line: string): void {
    if (line === '') return
    if (line.startsWith('!')) this.#fault = decodeError(500, line.slice(1))
    else this.#on(JSON.parse(line))
  }
}
