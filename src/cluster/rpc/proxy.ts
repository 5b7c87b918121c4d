import { assertWholeBody, declaredContentLength } from '../../lib/http/content-length.js'
import { endInOneWrite, maxSingleWriteBytes } from '../../lib/http/end-in-one-write.js'
import { endToEndHeaders, forwardedHeaders } from './forwarded-headers.js'
import { findHeader, isIdempotent, kindOf, type FlowControl, type ResponseListener } from './outgoing-request.js'
import { unpinned } from './pinned-address.js'
import type { Peers } from './peers.js'
import { headers as names } from './protocol.js'
import type { ProxyOptions } from './types.js'
import { endAfterUpload, isUploading } from '../../lib/http/end-after-upload.js'
import type { ServedRequest, ServedResponse } from '../../lib/http/messages.js'
import { exceedsLimit } from './unreachable.js'

/**
 * Forwards an HTTP API request to another agent and streams the response back. Resolves to false if it is safe to try
 * another agent: nothing was written, and the request was not sent, can be repeated (a read or a renewal), or was
 * rejected by an agent that is stopping or has lost its etcd. Resolves to true if a response was written or the client
 * connection was closed.
 * @throws MusterError if the request exceeds a limit
 */
export function proxy(
  peers: Peers,
  address: string,
  request: ServedRequest,
  response: ServedResponse,
  options: ProxyOptions,
): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const body = options.body === undefined && hasBody(request) ? bodyOf(request) : undefined
    const onClientClose = (): void => {
      inFlight.cancel()
      resolve(true)
    }
    const settle = (value: boolean): void => {
      response.off('close', onClientClose)
      resolve(value)
    }
    if (response.destroyed) {
      resolve(true)
      return
    }
    response.once('close', onClientClose)
    const relay = new Relay(response, options, (outcome, failure) => {
      if (failure !== undefined && exceedsLimit(failure.error)) {
        reject(failure.error)
        return
      }
      if (outcome === 'ended' || (outcome === 'redirected' && body?.isTooLargeToReplay !== true)) {
        settle(outcome === 'ended')
        return
      }
      const hadNoEffect = failure?.sent === false && body?.isTooLargeToReplay !== true
      const isSafeToRetry = hadNoEffect || (body === undefined ? isRepeatable : !body.wasRead)
      if (!response.headersSent && isSafeToRetry) {
        settle(false)
        return
      }
      if (response.headersSent) response.destroy()
      else respondConnectionLost(response, address)
      settle(true)
    })
    const path = options.target ?? request.url ?? '/'
    const { method = 'GET' } = request
    const isRepeatable = isIdempotent(method, path) && body === undefined
    const inFlight = peers.send(
      address,
      {
        kind: kindOf(method, path),
        path,
        method,
        headers: forwardedHeaders(request, options.requestHeaders ?? []),
        body: body?.read() ?? options.body ?? null,
        isRepeatable,
        deferMs: isRepeatable && method === 'GET' && options.mayDefer === true ? peers.timings.deferMs : 0,
      },
      relay,
    )
  })
}

const hasBody = (request: ServedRequest): boolean =>
  request.headers['transfer-encoding'] !== undefined || declaredContentLength(request) > 0

/** Maximum body bytes buffered for a retry at another agent. */
const maxReplayBytes = 1024 * 1024

/** Request bodies that have been partly sent. */
const startedBodies = new WeakMap<ServedRequest, ReplayableBody>()

const bodyOf = (request: ServedRequest): ReplayableBody => startedBodies.get(request) ?? new ReplayableBody(request)

/** A replayable request body that is not read until there is a connection. */
class ReplayableBody {
  readonly #request: ServedRequest
  readonly #buffered: Buffer[] = []
  #size = 0
  wasRead = false

  constructor(request: ServedRequest) {
    this.#request = request
  }

  get isTooLargeToReplay(): boolean {
    return this.#size > maxReplayBytes
  }

  async *read(): AsyncIterable<Buffer> {
    this.wasRead = true
    startedBodies.set(this.#request, this)
    yield* this.#buffered
    if (!this.#request.readableEnded) yield* this.#readRest()
    assertWholeBody(this.#request, this.#size)
  }

  async *#readRest(): AsyncIterable<Buffer> {
    for await (const chunk of this.#request.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
      this.#size += chunk.length
      if (this.isTooLargeToReplay) this.#buffered.length = 0
      else this.#buffered.push(chunk)
      yield chunk
    }
  }
}

/** `redirected` means that the other agent is shutting down or has lost its etcd, and did not process the request. */
type RelayCallback = (
  outcome: 'ended' | 'failed' | 'redirected',
  failure?: { readonly error: Error; readonly sent: boolean },
) => void

/** Relays the response to the client, with backpressure. */
class Relay implements ResponseListener {
  readonly #response: ServedResponse
  readonly #options: ProxyOptions
  readonly #done: RelayCallback
  #isRedirected = false
  /** Body length; undefined if it is unknown or some of the body was already written. */
  #size: number | undefined
  #singleChunk: Buffer | undefined

  constructor(response: ServedResponse, options: ProxyOptions, done: RelayCallback) {
    this.#response = response
    this.#options = options
    this.#done = done
  }

  head(status: number, rawHeaders: readonly string[]): void {
    if (status === 503 && findHeader(rawHeaders, names.elsewhere) !== undefined) {
      this.#isRedirected = true
      return
    }
    const headers = [...(this.#options.responseHeaders ?? []), ...endToEndHeaders(rawHeaders)]
    this.#response.writeHead(status, headers)
    const length = findHeader(headers, 'content-length')
    // A response without a length is a stream, whose first bytes may be delayed.
    if (length === undefined) this.#response.flushHeaders()
    else this.#size = Number(length)
  }

  data(chunk: Buffer, control: FlowControl): void {
    if (chunk.length === this.#size && chunk.length <= maxSingleWriteBytes) {
      this.#singleChunk = chunk
      return
    }
    this.#size = undefined
    if (this.#response.write(chunk) || control.paused) return
    control.pause()
    this.#response.once('drain', () => {
      control.resume()
    })
  }

  end(): void {
    if (this.#isRedirected) {
      this.#done('redirected')
      return
    }
    if (isUploading(this.#response)) {
      if (this.#singleChunk !== undefined) this.#response.write(this.#singleChunk)
      endAfterUpload(this.#response)
    } else if (this.#singleChunk === undefined) this.#response.end()
    else endInOneWrite(this.#response, this.#singleChunk)
    this.#done('ended')
  }

  failed(error: Error, sent: boolean): void {
    this.#done('failed', { error, sent })
  }
}

function respondConnectionLost(response: ServedResponse, address: string): void {
  const text = `lost the connection to server ${unpinned(address)} before it responded\nthe request may or may not have been applied; check before retrying`
  response.writeHead(500, { 'Content-Type': 'text/plain; charset=utf-8', 'Content-Length': Buffer.byteLength(text) })
  response.end(text)
}
