import { sensitiveHeaders } from 'node:http2'
import { MalformedMessage } from '../../../lib/data/protobuf.js'
import { storeClosed } from '../../errors.js'
import { detailsOf, isAccessFault, isAuthDisabled, isAuthError } from './protocol/failures.js'
import { Call, type CallEvents } from '../../../lib/grpc/call.js'
import { GrpcFault, grpcCode } from '../../../lib/grpc/fault.js'
import { Link } from './link.js'
import { methods, type Method } from './protocol/methods.js'
import type { EtcdConnection } from './types.js'

/** A page of the initial load can have hundreds of megabytes. */
const maxMessageBytes = 2 ** 31 - 1

export interface CallOptions {
  /** In milliseconds. */
  readonly timeout: number
  /** Makes a member without a leader fail immediately instead of waiting for one. */
  readonly needsLeader?: boolean
  /** Receives a function that cancels the call. */
  readonly begun?: (abort: () => void) => void
}

/** An open stream. The `end` handler runs exactly once, unless `close` was called first. */
export interface Stream<Request> {
  write(request: Request): void
  close(): void
}

/**
 * Sends gRPC calls to one etcd endpoint at a time; {@link EtcdChannel.failOver} selects the next. Streams on other
 * endpoints are aborted once the current one proves to have a leader. With a user, each call carries that user's token,
 * fetched again when etcd no longer accepts it.
 */
export class EtcdChannel {
  readonly #connection: EtcdConnection
  readonly #links: readonly Link[]
  #at = 0
  #closed = false
  /** Resolves with undefined while etcd has authentication disabled. */
  #token: Promise<string | undefined> | undefined
  /** The endpoint of each open stream, by the function that aborts it. */
  readonly #streams = new Map<(fault: Error) => void, string>()

  constructor(connection: EtcdConnection) {
    this.#connection = connection
    this.#links = connection.endpoints.map(endpoint => new Link(endpoint, connection))
  }

  get endpoint(): string {
    return this.#links[this.#at]?.endpoint ?? ''
  }

  get hasAlternatives(): boolean {
    return this.#links.length > 1
  }

  /** Makes a unary call. Rejects with a {@link GrpcError}, which `protocol/errors.ts` classifies. */
  async call<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options: CallOptions,
  ): Promise<Response> {
    const login = this.#authenticated(options)
    const token = await login
    try {
      return await this.#unary(method, request, options, token)
    } catch (fault) {
      if (this.#connection.auth === undefined || !isAuthError(fault)) throw fault
      // Concurrent calls share one new token.
      if (this.#token === login) this.#token = undefined
      return await this.#unary(method, request, options, await this.#authenticated(options))
    }
  }

  /**
   * Opens a stream within `timeout`, or rejects with a {@link GrpcError}. After that, `end` receives the error that
   * ended it, or undefined on a clean close.
   */
  async stream<Request, Response>(
    method: Method<Request, Response>,
    handlers: { readonly data: (response: Response) => void; readonly end: (fault: Error | undefined) => void },
    options: { readonly needsLeader?: boolean; readonly timeout: number },
  ): Promise<Stream<Request>> {
    const token = await this.#authenticated(options)
    return await new Promise((resolve, reject) => {
      const { endpoint } = this
      let close: (() => void) | undefined
      const abort = (fault: Error): void => {
        close?.()
        handlers.end(fault)
      }
      this.#start(method, options, token, {
        begun: call => {
          call.lift()
          close = () => {
            this.#streams.delete(abort)
            call.cancel()
          }
          this.#streams.set(abort, endpoint)
          resolve({
            write: request => {
              call.write(method.encode(request), false)
            },
            close,
          })
        },
        message: bytes => {
          handlers.data(decode(method, bytes))
        },
        end: fault => {
          if (isAuthError(fault)) this.#token = undefined
          this.#streams.delete(abort)
          if (close !== undefined) handlers.end(fault)
          else reject(fault ?? new Error('the stream ended before it began'))
        },
      })
    })
  }

  /** Moves to the next endpoint, unless another caller already did. */
  leave(endpoint: string): void {
    if (endpoint === this.endpoint) this.#at = (this.#at + 1) % this.#links.length
  }

  close(): void {
    this.#closed = true
    for (const link of this.#links) link.close()
  }

  #unary<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options: CallOptions,
    token: string | undefined,
  ): Promise<Response> {
    return new Promise((resolve, reject) => {
      const { endpoint } = this
      let response: Response | undefined
      const call = this.#start(method, options, token, {
        begun: call => {
          call.write(method.encode(request), true)
        },
        message: bytes => {
          if (response !== undefined) throw new GrpcFault(grpcCode.internal, 'more than one message')
          response = decode(method, bytes)
        },
        end: fault => {
          // A login alone does not show that the user has the permissions.
          if (fault === undefined ? method.path !== methods.authenticate.path : isAccessFault(fault))
            this.#connection.onOutcome?.(endpoint, fault && detailsOf(fault))
          if (fault !== undefined) reject(fault)
          else if (response === undefined) reject(new GrpcFault(grpcCode.internal, 'no message'))
          else {
            if (options.needsLeader === true && endpoint === this.endpoint) this.#endStreamsElsewhere()
            resolve(response)
          }
        },
      })
      options.begun?.(() => {
        call.cancel()
        reject(new GrpcFault(grpcCode.cancelled, 'the call was cancelled here'))
      })
    })
  }

  /** A member that is cut off from its peers leaves its streams open, but has nothing new to send. */
  #endStreamsElsewhere(): void {
    for (const [abort, endpoint] of this.#streams)
      if (endpoint !== this.endpoint) abort(new Error(`switching from ${endpoint} to ${this.endpoint}`))
  }

  /** @throws MusterError STORE_CLOSED */
  #start(
    { path }: { readonly path: string },
    { timeout, needsLeader = false }: { readonly timeout: number; readonly needsLeader?: boolean },
    token: string | undefined,
    events: CallEvents,
  ): Call {
    const link = this.#links[this.#at]
    if (this.#closed || link === undefined) throw storeClosed()
    const metadata = {
      ...(needsLeader && { hasleader: 'true' }),
      ...(token !== undefined && { token, [sensitiveHeaders]: ['token'] }),
    }
    return new Call(link.connection(), { path, metadata, timeout, maxMessageBytes }, events)
  }

  #authenticated(options: { readonly timeout: number }): Promise<string | undefined> {
    const { auth } = this.#connection
    if (auth === undefined) return Promise.resolve(undefined)
    const asked = (this.#token ??= this.#unary(
      methods.authenticate,
      { name: auth.user, password: auth.password },
      { timeout: options.timeout, needsLeader: true },
      undefined,
    ).then(
      ({ token }) => token,
      (fault: unknown) => {
        if (!isAuthDisabled(fault)) throw fault
        return undefined
      },
    ))
    // Do not cache a failed authentication: the next call tries again.
    asked.catch(() => {
      if (this.#token === asked) this.#token = undefined
    })
    return asked
  }
}

/** @throws GrpcError if the bytes are not a valid response for this method */
function decode<Response>(method: Method<never, Response>, bytes: Buffer): Response {
  try {
    return method.decode(bytes)
  } catch (fault) {
    if (fault instanceof MalformedMessage) throw new GrpcFault(grpcCode.internal, fault.message)
    throw fault
  }
}
