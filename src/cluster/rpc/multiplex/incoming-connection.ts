import type { Socket } from 'node:net'
import type { Clock } from '../../../lib/async/clock.js'
import type { FairQuota } from '../../../lib/async/fair-quota.js'
import { TurnQueue } from '../../../lib/async/turn-queue.js'
import { errorMessage, MusterError } from '../../../lib/errors.js'
import type { ServedRequest, ServedResponse } from '../../../lib/http/messages.js'
import { peerAddress } from '../../../lib/net/listen.js'
import { invalidMessage } from '../message-fields.js'
import { isBlockingQuery } from '../outgoing-request.js'
import { headers, methodPath, oversizeError, protocolRange, serverTimeoutMs } from '../protocol.js'
import { respondFailure, respondUnprocessed } from '../respond.js'
import { FrameSocket, type FrameSocketEvents } from './frame-socket.js'
import { frameTypes, maxDataBytes, parseHead, type Frame } from './frames.js'
import { Stream } from './stream.js'
import { isValidHead, StreamRequest, StreamResponse, type RequestHead, type ResponseSink } from './stream-messages.js'
import { InFlight } from '../../../lib/data/in-flight.js'
import { isStringArray } from '../../../lib/data/plain-data.js'

/** The memory of a waiting request besides its head and body, and the largest body that a handler buffers. */
const requestBytes = { base: 10 * 1024, maxBody: 16 * 1024 * 1024 }
/** An agent that reconnects sends all its blocking queries at once. Its other requests overtake them. */
const blockingQueriesPerTurn = 32

export interface IncomingConnectionDeps {
  readonly serve: (request: ServedRequest, response: ServedResponse) => void
  /** The bytes that open requests may hold. */
  readonly memory: FairQuota
  readonly clock: Clock
  readonly onException: (error: string) => void
}

/** Serves the requests that another agent sends over one multiplexed connection. */
export class IncomingConnection implements FrameSocketEvents {
  readonly #socket: Socket
  readonly #frames: FrameSocket
  readonly #deps: IncomingConnectionDeps
  readonly #streams = new InFlight<IncomingStream>()
  readonly #blockingQueries = new TurnQueue(blockingQueriesPerTurn)
  /** Blocking queries have their own share of the memory, so that they leave room for heartbeats and writes. */
  readonly #callers: { readonly blocking: string; readonly other: string }
  #isClosing = false

  constructor(socket: Socket, deps: IncomingConnectionDeps) {
    const address = peerAddress(socket) ?? ''
    this.#socket = socket
    this.#deps = deps
    this.#callers = { blocking: `blocking queries from ${address}`, other: `requests from ${address}` }
    this.#frames = new FrameSocket(socket, 'server', this, deps.clock)
    socket.setTimeout(serverTimeoutMs.idle).on('timeout', () => {
      if (this.#streams.size === 0) socket.destroy()
    })
  }

  /** Rejects further requests unprocessed, and closes the connection after the last response. */
  closeWhenIdle(): void {
    this.#isClosing = true
    if (this.#streams.size === 0) this.#frames.end()
  }

  onFrame(frame: Frame): boolean {
    if (frame.type === frameTypes.head) return this.#open(frame)
    this.#streams.get(frame.id)?.onFrame(frame)
    return frame.type === frameTypes.reset
  }

  onClosed(error: Error): void {
    if (error instanceof MusterError && error.code === 'CLUSTER_MESSAGE') this.#deps.onException(error.message)
    for (const { response } of this.#streams) response.destroy()
  }

  /** Returns false if the request was only queued. */
  #open({ id, payload }: Frame): boolean {
    if (this.#streams.get(id) !== undefined) throw invalidMessage('two requests have the same stream ID')
    const head = readHead(payload)
    const isBlocking = isBlockingQuery(head[0], head[1])
    const content = isBlocking ? 'blocking' : head[1].startsWith(methodPath) ? 'rpc' : 'api'
    const stream = new IncomingStream(new Stream(this.#frames, id, content), head, {
      socket: this.#socket,
      memory: this.#deps.memory,
      caller: isBlocking ? this.#callers.blocking : this.#callers.other,
      onClosed: this.#onStreamClosed,
    })
    const { response } = stream
    this.#streams.add(stream, id)
    const error = headError(head) ?? (stream.reserve(requestBytes.base + payload.length) ? undefined : outOfMemory)
    if (error !== undefined) respondFailure(response.setHeader(headers.protocol, protocolRange), error)
    else if (!isBlocking) this.#serve(response)
    else
      void this.#blockingQueries.wait().then(() => {
        if (!response.destroyed) this.#serve(response)
      })
    return error !== undefined || !isBlocking
  }

  #serve(response: ServedResponse): void {
    try {
      if (this.#isClosing) respondUnprocessed(response, headers.closing)
      else this.#deps.serve(response.req, response)
    } catch (error) {
      response.destroy()
      this.#deps.onException(errorMessage(error))
    }
  }

  readonly #onStreamClosed = (id: number): void => {
    this.#streams.delete(id)
    if (this.#isClosing) this.closeWhenIdle()
  }
}

interface IncomingStreamDeps {
  readonly socket: Socket
  readonly memory: FairQuota
  readonly caller: string
  readonly onClosed: (id: number) => void
}

/** Connects a stream to its request and response, and counts their memory. */
class IncomingStream implements ResponseSink {
  readonly response: StreamResponse
  readonly #request: StreamRequest
  readonly #stream: Stream
  readonly #deps: IncomingStreamDeps
  #uploadTimer: NodeJS.Timeout | undefined
  #reservedBytes = 0

  constructor(stream: Stream, head: RequestHead, deps: IncomingStreamDeps) {
    this.#stream = stream
    this.#deps = deps
    this.#request = new StreamRequest(head, deps.socket, stream)
    this.response = new StreamResponse(this.#request, this)
    if (head[0] !== 'GET')
      this.#uploadTimer = setTimeout(() => this.response.destroy(), serverTimeoutMs.request).unref()
  }

  get sentBytes(): number {
    return this.#stream.sentBytes
  }

  reserve(bytes: number): boolean {
    const fits = this.#deps.memory.take(this.#deps.caller, bytes)
    if (fits) this.#reservedBytes += bytes
    return fits
  }

  onFrame({ type, payload }: Frame): void {
    if (type === frameTypes.credit) this.#stream.onCredit()
    else if (type === frameTypes.data) this.#onData(payload)
    else if (type === frameTypes.end) {
      clearTimeout(this.#uploadTimer)
      this.#request.finish()
    } else if (type === frameTypes.reset) {
      this.#stream.close()
      this.response.destroy()
    }
  }

  sendHead(status: number, responseHeaders: readonly string[]): void {
    this.#stream.sendHead([status, responseHeaders])
  }

  write(chunk: Buffer, onSent: () => void): void {
    // The HTTP API has its own limit for the larger responses.
    const bytes = this.sentBytes === 0 ? Math.min(chunk.length, maxDataBytes) : 0
    this.#deps.memory.add(this.#deps.caller, bytes)
    this.#reservedBytes += bytes
    this.#stream.write(chunk, onSent)
  }

  end(): void {
    this.#stream.end()
    this.#stream.close()
  }

  /** A complete request stays readable, so a heartbeat counts even if its sender has stopped waiting. */
  close(): void {
    const { memory, caller, onClosed } = this.#deps
    clearTimeout(this.#uploadTimer)
    this.#stream.reset()
    if (!this.#request.complete) this.#request.destroy()
    memory.release(caller, this.#reservedBytes)
    onClosed(this.#stream.id)
  }

  #onData(payload: Buffer): void {
    if (this.response.writableEnded) return
    // A snapshot can take longer than the timeout. The agent that received the request limits its whole time.
    this.#uploadTimer?.refresh()
    if (this.#reservedBytes < requestBytes.maxBody && !this.reserve(payload.length)) this.response.destroy()
    // The copy releases the rest of the chunk that the payload arrived in.
    else if (!this.#request.push(Buffer.from(payload))) this.#stream.pause()
    this.#stream.onData(payload.length)
  }
}

/** @throws MusterError CLUSTER_MESSAGE */
function readHead(payload: Buffer): RequestHead {
  const [method, target, list] = parseHead(payload)
  if (typeof method === 'string' && typeof target === 'string' && isStringArray(list)) return [method, target, list]
  throw invalidMessage('the head of a request cannot be read')
}

function headError(head: RequestHead): MusterError | undefined {
  if (isValidHead(head)) return oversizeError(head[1], head[2])
  return new MusterError('CLUSTER_BAD_CALL', 'the method, URL or headers are not valid in HTTP', { status: 400 })
}

const outOfMemory = new MusterError('CLUSTER_BUSY', 'too many requests from this agent are waiting on the server', {
  status: 429,
  hint: 'use fewer watches on this machine, or give the servers more memory',
})
