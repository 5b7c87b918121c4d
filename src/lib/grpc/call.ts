import http2 from 'node:http2'
import { unlessThrows } from '../errors.js'
import type { GrpcConnection, PendingCall } from './connection.js'
import { GrpcError, grpcCode } from './grpc-error.js'
import { GrpcMessageReader, prefixed } from './message-reader.js'

/** gRPC's mapping of HTTP statuses. All others are UNKNOWN. */
const codeOfHttp = new Map<number | undefined, number>([
  [400, grpcCode.internal],
  [401, grpcCode.unauthenticated],
  [403, grpcCode.denied],
  [404, grpcCode.unimplemented],
  ...[429, 502, 503, 504].map(status => [status, grpcCode.unavailable] as const),
])

export interface CallRequest {
  /** `/package.Service/Method` */
  readonly path: string
  readonly metadata: http2.OutgoingHttpHeaders
  /** Milliseconds after which the call fails, unless `clearDeadline` was called. */
  readonly timeout: number
  /** Size limit of a response message. */
  readonly maxMessageBytes: number
}

export interface CallEvents {
  /** The stream is open; messages may be written. */
  readonly opened: (call: GrpcCall) => void
  /** `bytes` may share memory with other messages. Throwing a GrpcError ends the call. */
  readonly message: (bytes: Buffer) => void
  /** Called once, unless the call is cancelled. Undefined means OK. */
  readonly end: (error: GrpcError | undefined) => void
}

/** A gRPC call, unary or streaming, from waiting for the connection to the final status. */
export class GrpcCall implements PendingCall {
  readonly headers: http2.OutgoingHttpHeaders
  readonly #connection: GrpcConnection
  readonly #events: CallEvents
  readonly #messages: GrpcMessageReader
  readonly #deadline: NodeJS.Timeout
  #stream: http2.ClientHttp2Stream | undefined
  #trailers: http2.IncomingHttpHeaders | undefined
  #isFinished = false

  constructor(connection: GrpcConnection, request: CallRequest, events: CallEvents) {
    this.headers = {
      ':method': 'POST',
      ':path': request.path,
      'te': 'trailers',
      'content-type': 'application/grpc',
      ...request.metadata,
    }
    this.#connection = connection
    this.#events = events
    this.#messages = new GrpcMessageReader(request.maxMessageBytes, bytes => {
      if (!this.#isFinished) events.message(bytes)
    })
    // The connection keeps the process alive, not this timer.
    this.#deadline = setTimeout(() => {
      const within = `within ${Math.round(request.timeout)} ms`
      this.failed(
        this.#stream === undefined
          ? new GrpcError(grpcCode.unavailable, `no connection ${within}`, { sent: false })
          : new GrpcError(grpcCode.deadline, `no response ${within}`),
      )
    }, request.timeout).unref()
    connection.start(this)
  }

  write(message: Uint8Array, isLast: boolean): void {
    if (this.#isFinished || this.#stream?.writable !== true) return
    if (isLast) this.#stream.end(prefixed(message))
    else this.#stream.write(prefixed(message))
  }

  clearDeadline(): void {
    clearTimeout(this.#deadline)
  }

  /** Ends the call without further events. */
  cancel(): void {
    if (this.#isFinished) return
    this.#isFinished = true
    clearTimeout(this.#deadline)
    const isComplete = this.#trailers !== undefined && this.#stream?.writableFinished === true
    if (!isComplete) this.#stream?.close(http2.constants.NGHTTP2_CANCEL)
    this.#connection.release(this)
  }

  opened(stream: http2.ClientHttp2Stream): void {
    this.#stream = stream
    const broken = (error?: Error): void => {
      if (!this.#isFinished) this.failed(this.#connection.errorOf(stream, error))
    }
    stream.on('response', (headers, flags) => {
      const status = headers[':status']
      if (status !== 200)
        this.failed(new GrpcError(codeOfHttp.get(status) ?? grpcCode.unknown, `the response has HTTP status ${status}`))
      else if ((flags & http2.constants.NGHTTP2_FLAG_END_STREAM) !== 0) this.#trailers = headers
    })
    stream.on('trailers', (trailers: http2.IncomingHttpHeaders) => {
      this.#trailers = trailers
    })
    stream.on('data', (bytes: Buffer) => {
      try {
        if (!this.#isFinished) this.#messages.push(bytes)
      } catch (error) {
        if (!(error instanceof GrpcError)) throw error
        this.failed(error)
      }
    })
    // 'trailers' can precede buffered data; 'end' cannot.
    stream.on('end', () => {
      if (this.#trailers === undefined) broken()
      else this.#finish(this.#statusIn(this.#trailers))
    })
    stream.on('error', broken)
    stream.on('close', broken)
    this.#events.opened(this)
  }

  failed(error: GrpcError): void {
    this.#finish(error)
  }

  #finish(error: GrpcError | undefined): void {
    if (this.#isFinished) return
    this.cancel()
    this.#events.end(error)
  }

  #statusIn({ 'grpc-status': status, 'grpc-message': text = '' }: http2.IncomingHttpHeaders): GrpcError | undefined {
    if (!/^\d{1,3}$/.test(String(status))) return new GrpcError(grpcCode.unknown, 'the response ended without a status')
    if (Number(status) !== grpcCode.ok) return new GrpcError(Number(status), percentDecoded(String(text)))
    return this.#messages.isPartial ? new GrpcError(grpcCode.internal, 'the response ended mid-message') : undefined
  }
}

const percentDecoded = (text: string): string => unlessThrows(() => decodeURIComponent(text)) ?? text
