import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Dispatcher } from 'undici'
import { endInOneWrite, maxSingleWriteBytes } from '../../lib/http/end-in-one-write.js'
import { endToEndHeaders, forwardedHeaders } from './forwarded-headers.js'
import { laneOf, type ResponseListener } from './outgoing-request.js'
import { unpinned } from './pinned-address.js'
import type { Pools } from './pools.js'
import { headers as names } from './protocol.js'
import type { ProxyOptions } from './types.js'
import { endAfterUpload, isUploading } from '../../lib/http/end-after-upload.js'

/**
 * Forwards an HTTP API request to another agent and streams the response back. Resolves to false if it is safe to try
 * another agent: nothing was written, and the request was not sent, has no effect (a GET without a body), or was
 * rejected by an agent that is stopping or has lost its etcd. Resolves to true if a response was written or the client
 * connection was closed.
 */
export function proxy(
  pools: Pools,
  address: string,
  request: IncomingMessage,
  response: ServerResponse,
  options: ProxyOptions,
): Promise<boolean> {
  return new Promise(resolve => {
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
    const relay = new Relay(response, options, (outcome, error) => {
      if (outcome === 'ended' || (outcome === 'redirected' && body?.isTooLargeToReplay !== true)) {
        settle(outcome === 'ended')
        return
      }
      const hadNoEffect = error?.sent === false && body?.isTooLargeToReplay !== true
      const isSafeToRetry = hadNoEffect || (body === undefined ? request.method === 'GET' : !body.wasRead)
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
    const isRepeatable = method === 'GET' && body === undefined
    const inFlight = pools.send(
      address,
      {
        lane: laneOf(method, path),
        path,
        method,
        headers: forwardedHeaders(request, options.requestHeaders ?? []),
        body: body?.read() ?? options.body ?? null,
        isRepeatable,
        deferMs: isRepeatable && options.mayDefer === true ? pools.timings.deferMs : 0,
      },
      relay,
    )
  })
}

const hasBody = (request: IncomingMessage): boolean =>
  request.headers['transfer-encoding'] !== undefined || Number(request.headers['content-length'] ?? 0) > 0

/** Maximum body bytes buffered for a retry at another agent. */
const maxReplayBytes = 1024 * 1024

/** Request bodies that have been partly sent. */
const startedBodies = new WeakMap<IncomingMessage, ReplayableBody>()

const bodyOf = (request: IncomingMessage): ReplayableBody => startedBodies.get(request) ?? new ReplayableBody(request)

/** A replayable request body that is not read until there is a connection. */
class ReplayableBody {
  readonly #request: IncomingMessage
  readonly #buffered: Buffer[] = []
  #size = 0
  wasRead = false

  constructor(request: IncomingMessage) {
    this.#request = request
  }

  get isTooLargeToReplay(): boolean {
    return this.#size > maxReplayBytes
  }

  async *read(): AsyncIterable<Buffer> {
    this.wasRead = true
    startedBodies.set(this.#request, this)
    yield* this.#buffered
    if (this.#request.readableEnded) return
    for await (const chunk of this.#request.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
      this.#size += chunk.length
      if (this.isTooLargeToReplay) this.#buffered.length = 0
      else this.#buffered.push(chunk)
      yield chunk
    }
  }
}

/** `redirected` means that the other agent is shutting down or has lost its etcd, and did not process the request. */
type RelayCallback = (outcome: 'ended' | 'failed' | 'redirected', failure?: { readonly sent: boolean }) => void

/** Relays the response to the client, with backpressure. */
class Relay implements ResponseListener {
  readonly #response: ServerResponse
  readonly #options: ProxyOptions
  readonly #done: RelayCallback
  #isRedirected = false
  /** Body length; undefined if it is unknown or some of the body was already written. */
  #size: number | undefined
  #singleChunk: Buffer | undefined

  constructor(response: ServerResponse, options: ProxyOptions, done: RelayCallback) {
    this.#response = response
    this.#options = options
    this.#done = done
  }

  head(status: number, rawHeaders: readonly string[]): void {
    if (status === 503 && rawHeaders.some((name, i) => i % 2 === 0 && name.toLowerCase() === names.elsewhere)) {
      this.#isRedirected = true
      return
    }
    const headers = [...(this.#options.responseHeaders ?? []), ...endToEndHeaders(rawHeaders)]
    this.#response.writeHead(status, headers)
    const length = headers.findIndex((name, i) => i % 2 === 0 && name.toLowerCase() === 'content-length')
    // A response without a length is a stream, whose first bytes may be delayed.
    if (length < 0) this.#response.flushHeaders()
    else this.#size = Number(headers[length + 1])
  }

  data(chunk: Buffer, control: Dispatcher.DispatchController): void {
    if (chunk.length === this.#size && chunk.length <= maxSingleWriteBytes) {
      this.#singleChunk = chunk
      return
    }
    this.#size = undefined
    if (this.#response.write(chunk)) return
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

  failed(_error: Error, sent: boolean): void {
    this.#done('failed', { sent })
  }
}

export function respondConnectionLost(response: ServerResponse, address: string): void {
  const text = `lost the connection to server ${unpinned(address)} before it responded\nthe request may or may not have been applied; check before retrying`
  response.writeHead(500, { 'Content-Type': 'text/plain; charset=utf-8', 'Content-Length': Buffer.byteLength(text) })
  response.end(text)
}
