import { METHODS, type IncomingHttpHeaders, type OutgoingHttpHeaders } from 'node:http'
import type { Socket } from 'node:net'
import { Readable, Writable } from 'node:stream'
import type { ServedRequest, ServedResponse } from '../../../lib/http/messages.js'

/*
 * The request and the response of a stream, for the same handlers that serve HTTP/1.1.
 */

export type RequestHead = readonly [method: string, target: string, headers: readonly string[]]

const methods = new Set(METHODS)

/** Whether HTTP/1.1 could carry the request. Handlers rely on that, for example when they log or forward a header. */
export const isValidHead = ([method, target, headers]: RequestHead): boolean =>
  methods.has(method)
  && /^[!-\u00ff]+$/.test(target)
  && headers.length % 2 === 0
  && headers.every(text => !/[^\t -~\u0080-\u00ff]/.test(text))

export class StreamRequest extends Readable implements ServedRequest {
  readonly method: string
  readonly url: string
  readonly socket: Socket
  headers: IncomingHttpHeaders = {}
  rawHeaders: string[]
  complete = false
  readonly #source: { resume(): void } | undefined

  /** @param source is resumed when the reader wants more of the body */
  constructor([method, target, headers]: RequestHead, socket: Socket, source?: { resume(): void }) {
    super()
    this.method = method
    this.url = target
    this.rawHeaders = headers as string[]
    this.socket = socket
    this.#source = source
    for (let i = 0; i < headers.length; i += 2) {
      const name = (headers[i] ?? '').toLowerCase()
      const first = this.headers[name]
      // Node.js treats repeated headers in the same way.
      if (typeof first !== 'string') this.headers[name] = headers[i + 1]
      else if (name !== 'authorization') this.headers[name] = `${first}, ${headers[i + 1] ?? ''}`
    }
  }

  finish(): void {
    this.complete = true
    this.push(null)
  }

  override _read(): void {
    this.#source?.resume()
  }

  /** Like an IncomingMessage, it reports an abort as `close`, and so needs no listener for errors. */
  override _destroy(_error: Error | null, done: () => void): void {
    done()
  }
}

/** Where a {@link StreamResponse} goes. */
export interface ResponseSink {
  readonly sentBytes: number
  sendHead(status: number, headers: readonly string[]): void
  write(chunk: Buffer, onSent: () => void): void
  end(): void
  /** Called once, after `end` or else to abort the response. */
  close(): void
}

export class StreamResponse extends Writable implements ServedResponse {
  readonly req: ServedRequest
  readonly socket = null
  headersSent = false
  statusCode = 200
  readonly #sink: ResponseSink
  readonly #headers: string[] = []
  #timer: NodeJS.Timeout | undefined

  constructor(request: ServedRequest, sink: ResponseSink) {
    super()
    this.req = request
    this.#sink = sink
  }

  /** Adds a header. Unlike Node.js, it does not replace an earlier one of the same name. */
  setHeader(name: string, value: string | number): this {
    this.#headers.push(name, String(value))
    return this
  }

  writeHead(status: number, headers: OutgoingHttpHeaders | string[] = []): this {
    if (this.headersSent) return this.destroy()
    this.headersSent = true
    this.statusCode = status
    this.#sink.sendHead(
      status,
      this.#headers.concat(Array.isArray(headers) ? headers : Object.entries(headers).flat().map(String)),
    )
    return this
  }

  flushHeaders(): void {
    if (!this.headersSent) this.writeHead(this.statusCode)
  }

  setTimeout(ms: number): this {
    const { sentBytes } = this.#sink
    this.#timer = setTimeout(
      () => (this.#sink.sentBytes === sentBytes ? this.destroy() : this.setTimeout(ms)),
      ms,
    ).unref()
    return this
  }

  override _write(chunk: Buffer, _encoding: BufferEncoding, done: () => void): void {
    this.flushHeaders()
    this.#sink.write(chunk, done)
  }

  override _final(done: () => void): void {
    this.flushHeaders()
    this.#sink.end()
    done()
  }

  override _destroy(_error: Error | null, done: () => void): void {
    clearTimeout(this.#timer)
    this.#sink.close()
    done()
  }
}
