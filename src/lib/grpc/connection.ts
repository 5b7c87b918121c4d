import http2 from 'node:http2'
import type { Socket } from 'node:net'
import { errorMessage } from '../errors.js'
import { dial, type DialTarget } from '../net/dial.js'
import { plainServerReason } from '../net/dial-error.js'
import { GrpcError, grpcCode } from './grpc-error.js'

/** Flow-control windows in bytes. The default of 64 KiB would slow down large responses. */
const streamWindow = 4 * 1024 * 1024
const connectionWindow = 16 * 1024 * 1024

/** In megabytes. Node counts queued requests too, and above the limit it resets streams that were already sent. */
const maxSessionMemory = 1_000_000

const maxStreamId = 2 ** 31 - 1

export interface ConnectionOptions {
  /** What error messages call the server. */
  readonly name: string
  /** `http(s)://host:port`, for the `:scheme` and `:authority` headers. */
  readonly origin: string
  /** Milliseconds until the server must have sent its SETTINGS frame. */
  readonly timeoutMs: number
  /** While in use, pings after `intervalMs` of silence and closes after another `timeoutMs`. */
  readonly keepAlive?: { readonly intervalMs: number; readonly timeoutMs: number }
}

/** A call as its connection sees it. */
export interface PendingCall {
  readonly headers: http2.OutgoingHttpHeaders
  /** From now on the server may receive the request. */
  opened(stream: http2.ClientHttp2Stream): void
  failed(error: GrpcError): void
}

/**
 * One HTTP/2 session. Calls wait here, not inside `node:http2`, until the server has sent its settings and has a free
 * stream, so a call without a stream was certainly not sent.
 */
export class GrpcConnection {
  readonly #options: ConnectionOptions
  readonly #closeSocket: () => void
  /** Undefined while it is connecting. */
  #session: http2.ClientHttp2Session | undefined
  readonly #waiting = new Set<PendingCall>()
  /** Calls in flight and their stream IDs. */
  readonly #open = new Map<PendingCall, number>()
  /** Undefined until the server's settings arrive. */
  #maxStreams: number | undefined
  #isDraining = false
  #isClosed = false
  /** Whether a call was in flight during the current keep-alive interval. */
  #wasUsed = false
  #timer: NodeJS.Timeout

  constructor(target: DialTarget, options: ConnectionOptions) {
    this.#options = options
    this.#timer = setTimeout(() => {
      this.#fail(`no response within ${options.timeoutMs} ms`)
    }, options.timeoutMs)
    this.#closeSocket = dial({ ...target, timeoutMs: options.timeoutMs }, outcome => {
      if (outcome instanceof Error) this.#fail(plainServerReason(outcome) ?? errorMessage(outcome))
      else this.#session = this.#openSession(outcome)
    })
  }

  #openSession(socket: Socket): http2.ClientHttp2Session {
    const session = http2.connect(this.#options.origin, {
      createConnection: () => socket,
      maxSessionMemory,
      settings: { enablePush: false, initialWindowSize: streamWindow },
    })
    session.on('remoteSettings', ({ maxConcurrentStreams = Infinity }: http2.Settings) => {
      if (session.destroyed) return
      if (this.#maxStreams === undefined) {
        clearTimeout(this.#timer)
        session.setLocalWindowSize(connectionWindow)
        this.#watch(session, socket)
      }
      this.#maxStreams = maxConcurrentStreams
      this.#advance()
    })
    session.on('goaway', (code: number, lastStreamId: number) => {
      this.#isDraining = true
      // RFC 9113, section 6.8: the server has not processed later streams and never will.
      const error = notSent(`the server is closing the connection (HTTP/2 error ${code})`)
      for (const [call, id] of this.#open) if (id > lastStreamId) call.failed(error)
      this.#advance()
    })
    session.on('error', (error: NodeJS.ErrnoException) => {
      const isOtherProtocol = this.#maxStreams === undefined && error.code === 'ERR_HTTP2_ERROR'
      this.#fail(isOtherProtocol ? 'it does not speak HTTP/2' : errorMessage(error) || (error.code ?? ''))
    })
    session.on('close', () => {
      this.#fail('the server closed the connection')
    })
    return session
  }

  get isUsable(): boolean {
    return !this.#isClosed && !this.#isDraining && this.#session?.closed !== true && this.#session?.destroyed !== true
  }

  /** Opens a stream for the call, synchronously if possible. The call must be released when it ends. */
  start(call: PendingCall): void {
    this.#waiting.add(call)
    this.#advance()
  }

  release(call: PendingCall): void {
    this.#waiting.delete(call)
    this.#open.delete(call)
    this.#advance()
  }

  /** Classifies a stream that ended without a gRPC status. */
  errorOf({ rstCode }: http2.ClientHttp2Stream, error?: Error): GrpcError {
    // Node copies a session's error code to its streams, where it says nothing about the individual request.
    if (this.#session?.destroyed === true) return lost(error?.message ?? 'the server closed the connection')
    if (!rstCode) return new GrpcError(grpcCode.unknown, 'the response ended without a status')
    const details = `the call was reset (HTTP/2 error ${rstCode})`
    if (rstCode === http2.constants.NGHTTP2_REFUSED_STREAM) return notSent(details)
    return new GrpcError(rstCode === http2.constants.NGHTTP2_CANCEL ? grpcCode.cancelled : grpcCode.internal, details)
  }

  /** Closes the connection and fails its calls: those in flight with `error`, waiting ones with `unsent`. */
  close(error = new GrpcError(grpcCode.cancelled, 'the connection was closed locally'), unsent = error): void {
    const open = [...this.#open.keys()]
    const waiting = [...this.#waiting]
    this.#open.clear()
    this.#waiting.clear()
    clearTimeout(this.#timer)
    this.#isClosed = true
    this.#session?.destroy()
    // The session would wait for an unresponsive server to read what is buffered.
    this.#closeSocket()
    for (const call of open) call.failed(error)
    for (const call of waiting) call.failed(unsent)
  }

  #fail(reason: string): void {
    this.close(lost(reason), notSent(`no connection to ${this.#options.name}: ${reason}`))
  }

  #advance(): void {
    for (const call of this.#waiting) {
      if (this.isUsable && this.#open.size >= (this.#maxStreams ?? 0)) break
      this.#waiting.delete(call)
      this.#request(call)
    }
    if (this.#maxStreams === undefined || this.#session?.destroyed !== false) return
    // An idle connection does not keep the process alive.
    if (this.#open.size > 0) this.#session.ref()
    else if (this.#isDraining) this.#session.close()
    else this.#session.unref()
  }

  #request(call: PendingCall): void {
    let stream: http2.ClientHttp2Stream
    try {
      if (!this.isUsable || this.#session === undefined) throw new Error('the connection is closed')
      stream = this.#session.request(call.headers)
    } catch (error) {
      call.failed(notSent(errorMessage(error)))
      return
    }
    if (stream.id === maxStreamId) this.#isDraining = true
    this.#wasUsed = true
    this.#open.set(call, stream.id ?? 0)
    call.opened(stream)
  }

  /** Also catches a session that Node has stopped reading after a protocol error, for which it emits no event. */
  #watch(session: http2.ClientHttp2Session, socket: Socket): void {
    if (this.#options.keepAlive === undefined) return
    const { intervalMs, timeoutMs } = this.#options.keepAlive
    const before = socket.bytesRead
    const isSilent = (): boolean => socket.bytesRead === before
    this.#wasUsed = this.#open.size > 0
    const check = (): void => {
      if (isSilent()) this.#fail(`nothing was received for ${intervalMs + timeoutMs} ms`)
      else this.#watch(session, socket)
    }
    this.#timer = setTimeout(() => {
      if (session.destroyed) return
      if (this.#wasUsed && isSilent()) {
        session.ping(() => undefined)
        this.#timer = setTimeout(check, timeoutMs).unref()
      } else this.#watch(session, socket)
    }, intervalMs).unref()
  }
}

const notSent = (details: string): GrpcError => new GrpcError(grpcCode.unavailable, details, { sent: false })

const lost = (reason: string): GrpcError => new GrpcError(grpcCode.unavailable, `the connection was lost: ${reason}`)
