import { sensitiveHeaders } from 'node:http2'
import { MalformedMessage } from '../../../lib/data/protobuf.js'
import { storeClosed } from '../../errors.js'
import { detailsOf, isAccessError, isAuthDisabled, isAuthError } from './protocol/errors.js'
import { GrpcCall, type CallEvents } from '../../../lib/grpc/call.js'
import { GrpcError, grpcCode } from '../../../lib/grpc/grpc-error.js'
import { EndpointConnection } from './endpoint-connection.js'
import { methods, type EtcdMethod } from './protocol/methods.js'
import type { EtcdConnection } from './types.js'

/** etcd's own limit. The size of a page or of a watch response depends on the stored values. */
const maxMessageBytes = 2 ** 31 - 1

export interface EtcdCallOptions {
  /** In milliseconds. */
  readonly timeout: number
  /** Makes a member without a leader fail immediately instead of waiting for one. */
  readonly needsLeader?: boolean
  /** Receives a function that cancels the call. */
  readonly onStart?: (abort: () => void) => void
}

/** An open stream. The `end` handler runs exactly once, unless `close` was called first. */
export interface EtcdStream<Request> {
  write(request: Request): void
  close(): void
}

/**
 * Sends gRPC calls to one etcd endpoint at a time; {@link EtcdChannel.failOver} selects the next. Streams on other
 * endpoints are aborted once the current one proves to have a leader. If etcd credentials are configured, each call
 * carries an etcd auth token, fetched again when etcd no longer accepts it.
 */
export class EtcdChannel {
  readonly #connection: EtcdConnection
  readonly #endpoints: readonly EndpointConnection[]
  #currentIndex = 0
  #closed = false
  /** The cached etcd auth token. Resolves with undefined while etcd has authentication disabled. */
  #token: Promise<string | undefined> | undefined
  /** The endpoint of each open stream, by the function that aborts it. */
  readonly #streams = new Map<(error: Error) => void, string>()

  constructor(connection: EtcdConnection) {
    this.#connection = connection
    this.#endpoints = connection.endpoints.map(endpoint => new EndpointConnection(endpoint, connection))
  }

  get endpoint(): string {
    return this.#endpoints[this.#currentIndex]?.endpoint ?? ''
  }

  get hasAlternatives(): boolean {
    return this.#endpoints.length > 1
  }

  /** Makes a unary call. Rejects with a {@link GrpcError}, which `protocol/errors.ts` classifies. */
  async call<Request, Response>(
    method: EtcdMethod<Request, Response>,
    request: Request,
    options: EtcdCallOptions,
  ): Promise<Response> {
    const login = this.#authToken(options)
    const token = await login
    try {
      return await this.#unary(method, request, options, token)
    } catch (error) {
      if (this.#connection.auth === undefined || !isAuthError(error)) throw error
      // Concurrent calls share one new token.
      if (this.#token === login) this.#token = undefined
      return await this.#unary(method, request, options, await this.#authToken(options))
    }
  }

  /**
   * Opens a stream within `timeout`, or rejects with a {@link GrpcError}. After that, `end` receives the error that
   * ended it, or undefined on a clean close.
   */
  async stream<Request, Response>(
    method: EtcdMethod<Request, Response>,
    handlers: { readonly data: (response: Response) => void; readonly end: (error: Error | undefined) => void },
    options: { readonly needsLeader?: boolean; readonly timeout: number },
  ): Promise<EtcdStream<Request>> {
    const token = await this.#authToken(options)
    return await new Promise((resolve, reject) => {
      const { endpoint } = this
      let close: (() => void) | undefined
      const abort = (error: Error): void => {
        close?.()
        handlers.end(error)
      }
      this.#start(method, options, token, {
        opened: call => {
          call.clearDeadline()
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
        end: error => {
          if (isAuthError(error)) this.#token = undefined
          this.#streams.delete(abort)
          if (close !== undefined) handlers.end(error)
          else reject(error ?? new Error('the stream ended before it began'))
        },
      })
    })
  }

  /** Moves to the next endpoint, unless another caller already did. */
  failOver(endpoint: string): void {
    if (endpoint === this.endpoint) this.#currentIndex = (this.#currentIndex + 1) % this.#endpoints.length
  }

  close(): void {
    this.#closed = true
    for (const endpointConnection of this.#endpoints) endpointConnection.close()
  }

  #unary<Request, Response>(
    method: EtcdMethod<Request, Response>,
    request: Request,
    options: EtcdCallOptions,
    token: string | undefined,
  ): Promise<Response> {
    return new Promise((resolve, reject) => {
      const { endpoint } = this
      let response: Response | undefined
      const call = this.#start(method, options, token, {
        opened: call => {
          call.write(method.encode(request), true)
        },
        message: bytes => {
          if (response !== undefined) throw new GrpcError(grpcCode.internal, 'more than one message')
          response = decode(method, bytes)
        },
        end: error => {
          // A login alone does not show that the user has the permissions.
          if (error === undefined ? method.path !== methods.authenticate.path : isAccessError(error))
            this.#connection.onEndpointResult?.(endpoint, error && detailsOf(error))
          if (error !== undefined) reject(error)
          else if (response === undefined) reject(new GrpcError(grpcCode.internal, 'no message'))
          else {
            if (options.needsLeader === true && endpoint === this.endpoint) this.#abortStreamsOnOtherEndpoints()
            resolve(response)
          }
        },
      })
      options.onStart?.(() => {
        call.cancel()
        reject(new GrpcError(grpcCode.cancelled, 'the call was cancelled here'))
      })
    })
  }

  /** A member that is cut off from its peers leaves its streams open, but has nothing new to send. */
  #abortStreamsOnOtherEndpoints(): void {
    for (const [abort, endpoint] of this.#streams)
      if (endpoint !== this.endpoint) abort(new Error(`switching from ${endpoint} to ${this.endpoint}`))
  }

  /** @throws MusterError STORE_CLOSED */
  #start(
    { path }: { readonly path: string },
    { timeout, needsLeader = false }: { readonly timeout: number; readonly needsLeader?: boolean },
    token: string | undefined,
    events: CallEvents,
  ): GrpcCall {
    const endpointConnection = this.#endpoints[this.#currentIndex]
    if (this.#closed || endpointConnection === undefined) throw storeClosed()
    const metadata = {
      ...(needsLeader && { hasleader: 'true' }),
      ...(token !== undefined && { token, [sensitiveHeaders]: ['token'] }),
    }
    return new GrpcCall(endpointConnection.connection(), { path, metadata, timeout, maxMessageBytes }, events)
  }

  #authToken(options: { readonly timeout: number }): Promise<string | undefined> {
    const { auth } = this.#connection
    if (auth === undefined) return Promise.resolve(undefined)
    const login = (this.#token ??= this.#unary(
      methods.authenticate,
      { name: auth.user, password: auth.password },
      { timeout: options.timeout, needsLeader: true },
      undefined,
    ).then(
      ({ token }) => token,
      (error: unknown) => {
        if (!isAuthDisabled(error)) throw error
        return undefined
      },
    ))
    // Do not cache a failed authentication: the next call tries again.
    login.catch(() => {
      if (this.#token === login) this.#token = undefined
    })
    return login
  }
}

/** @throws GrpcError if the bytes are not a valid response for this method */
function decode<Response>(method: EtcdMethod<never, Response>, bytes: Buffer): Response {
  try {
    return method.decode(bytes)
  } catch (error) {
    if (error instanceof MalformedMessage) throw new GrpcError(grpcCode.internal, error.message)
    throw error
  }
}
