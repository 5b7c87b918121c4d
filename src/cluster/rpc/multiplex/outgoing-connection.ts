import type { Socket } from 'node:net'
import { MusterError } from '../../../lib/errors.js'
import { fixedTimings } from '../../timings.js'
import { invalidMessage } from '../message-fields.js'
import { findHeader, type OutgoingRequest } from '../outgoing-request.js'
import { clientIdleMs, methodPath } from '../protocol.js'
import { unusedError, type TransportDeps, type TransportRequest } from '../transport.js'
import { goneError } from '../unreachable.js'
import { FrameSocket, type FrameSocketEvents } from './frame-socket.js'
import { frameTypes, parseHead, type Frame } from './frames.js'
import { Stream } from './stream.js'
import { InFlight } from '../../../lib/data/in-flight.js'
import { TurnQueue } from '../../../lib/async/turn-queue.js'
import { isStringArray } from '../../../lib/data/plain-data.js'

/** A bulk change can end thousands of blocking queries, or update thousands of views. Other responses overtake them. */
const perTurn = { blockingResponses: 64, continuousFrames: 32 }
/** Larger frames are read slowly even if they are only queued, so that the queue stays small. */
const largeBytes = 2048
/** The writes on a replaced connection get one to two seconds, in case its packets were only delayed. */
const maxBrokenChecks = 2

interface OutgoingStream {
  readonly stream: Stream
  readonly request: TransportRequest
  /** What remains of the response's Content-Length: NaN if it has none, and undefined until its head has arrived. */
  remainingBytes: number | undefined
  /** The frames of a blocking query whose turn has not come yet. */
  queued: Frame[] | undefined
}

/** One multiplexed connection to another agent. It carries any number of requests, and never reconnects. */
export class OutgoingConnection implements FrameSocketEvents {
  /** Whether a ping is overdue. The connection then gets no requests, so they can still go to another server. */
  isSilent = false
  readonly #frames: FrameSocket
  readonly #deps: TransportDeps
  readonly #onClosed: () => void
  readonly #streams = new InFlight<OutgoingStream>()
  readonly #blockingResponses = new TurnQueue(perTurn.blockingResponses)
  readonly #continuousFrames = new TurnQueue(perTurn.continuousFrames)
  #lastId = 0
  #hasInput = false
  /** Whether a request has been sent since the last input. */
  #isInputOwed = false
  #isRetired = false
  /** The checks that have found it retired and silent, although the peer responds on another connection. */
  #brokenChecks = 0
  #isClosedLocally = false
  /** The following times are in monotonic ms. */
  #usedAt: number
  #pingDueAt = Infinity
  #pingedAt: number | undefined

  constructor(socket: Socket, deps: TransportDeps, onClosed: () => void) {
    this.#deps = deps
    this.#onClosed = onClosed
    this.#usedAt = deps.clock.monotonic()
    this.#frames = new FrameSocket(socket, 'client', this, deps.clock)
  }

  /** Returns false if the request must wait. It can then still time out, or be overtaken by a more urgent one. */
  send(request: TransportRequest): boolean {
    if (this.isSilent) return false
    const { kind, method, body } = request.outgoing
    const path = request.target
    if (kind === 'blocking' ? this.#frames.room === 0 : this.#frames.isFull) {
      this.#frames.waiting.add(this, kind === 'blocking' ? 'blocking' : 'urgent')
      return false
    }
    const stream = new Stream(this.#frames, ++this.#lastId, path.startsWith(methodPath) ? 'rpc' : 'api')
    const content = typeof body === 'string' ? Buffer.from(body) : body
    this.#streams.add(
      { stream, request, remainingBytes: undefined, queued: kind === 'blocking' ? [] : undefined },
      stream.id,
    )
    this.#usedAt = this.#deps.clock.monotonic()
    this.#isInputOwed = true
    this.#pingDueAt = Math.min(this.#pingDueAt, this.#usedAt + fixedTimings.pingAfterMs.request)
    const headers = request.onSend(() => {
      stream.reset()
      this.#remove(stream)
    })
    if (content !== null && findHeader(headers, 'content-length') === undefined) {
      if (Buffer.isBuffer(content)) headers.push('content-length', String(content.length))
      else headers.push('transfer-encoding', 'chunked')
    }
    stream.sendHead([method, path, headers])
    this.#sendBody(stream, content)
    return true
  }

  sendMore(): void {
    this.#deps.dispatch()
  }

  /** Call it every second. A host that has vanished would otherwise block the requests for about 15 minutes. */
  check(): void {
    const { clock, timings, health, address } = this.#deps
    const now = clock.monotonic()
    if (this.#streams.size > 0) this.#usedAt = now
    if (now - this.#usedAt >= clientIdleMs) this.close(unusedError)
    else if (this.#pingedAt !== undefined) {
      this.isSilent = now - this.#pingedAt >= timings().slowMs
      if (this.#isRetired && this.isSilent && health.isInContact) this.#brokenChecks++
      if (this.#brokenChecks >= maxBrokenChecks || now - this.#pingedAt >= timings().silenceMs)
        this.close(goneError(address))
    } else if (now >= this.#pingDueAt && (this.#streams.size > 0 || this.#isInputOwed)) {
      this.#pingedAt = now
      health.recordExpectation()
      this.#frames.send(frameTypes.ping, 0)
    }
  }

  /** Closes the connection after its last response. */
  retire(): void {
    this.#isRetired = true
    if (this.#streams.size === 0) this.close(unusedError)
  }

  /** Moves the requests that can be repeated to the connection that has replaced this one. */
  vacate(): void {
    const error = goneError(this.#deps.address)
    for (const open of this.#streams) {
      if (!open.request.outgoing.isRepeatable) continue
      if (open.remainingBytes === undefined) this.#resend(open)
      else this.#abort(open.stream, error)
    }
  }

  /** Moves the blocking queries that are still waiting, which could outlast the key of a retired connection. */
  moveBlockingQueries(): void {
    for (const open of this.#streams)
      if (open.request.outgoing.isRepeatable && open.queued?.length === 0) this.#resend(open)
  }

  close(error: Error): void {
    this.#isClosedLocally = true
    this.#frames.close(error)
  }

  onInput(): void {
    const { clock, health, dispatch } = this.#deps
    const wasWaiting = this.isSilent || !health.isInContact
    this.#hasInput = true
    this.isSilent = this.#isInputOwed = false
    this.#pingedAt = undefined
    this.#brokenChecks = 0
    this.#pingDueAt = clock.monotonic() + fixedTimings.pingAfterMs.input
    health.recordContact()
    if (wasWaiting) queueMicrotask(dispatch)
  }

  onFrame(frame: Frame): boolean {
    const open = this.#streams.get(frame.id)
    if (open === undefined) return false
    const { queued } = open
    const isLarge = frame.payload.length > largeBytes
    if (isLarge) this.#deps.health.recordLargeFrame()
    if (open.request.outgoing.kind === 'continuous')
      void this.#continuousFrames.wait().then(() => {
        this.#handle(open, frame)
      })
    else if (queued === undefined) this.#handle(open, frame)
    else if (queued.push(frame) === 1)
      void this.#blockingResponses.wait().then(() => {
        open.queued = undefined
        for (const one of queued) this.#handle(open, one)
      })
    return isLarge || (queued === undefined && frame.type === frameTypes.head)
  }

  onClosed(error: Error): void {
    const { health } = this.#deps
    this.#onClosed()
    if (this.#streams.size > 0 && !this.#isClosedLocally) {
      // A peer that rejects this agent closes a new connection without sending anything.
      if (this.#hasInput) health.recordDisconnect()
      else health.recordFailure(error)
    }
    for (const { stream } of this.#streams) this.#abort(stream, error)
    queueMicrotask(this.#deps.dispatch)
  }

  /** An invalid response, or one that its listener rejects, fails only its own request. */
  #handle(open: OutgoingStream, frame: Frame): void {
    try {
      if (!open.stream.isClosed) this.#receive(open, frame)
    } catch (error) {
      this.#abort(open.stream, error as Error)
    }
  }

  #receive(open: OutgoingStream, { type, payload }: Frame): void {
    const { stream, request, remainingBytes } = open
    if (type === frameTypes.credit) stream.onCredit()
    else if (type === frameTypes.reset) {
      this.#deps.health.recordDisconnect()
      stream.close()
      this.#abort(stream, resetError)
    } else if (type === frameTypes.head) {
      const [status, headers] = parseHead(payload)
      if (remainingBytes !== undefined || typeof status !== 'number' || status < 200 || !isStringArray(headers))
        throw invalidMessage('the head of a response cannot be read')
      open.remainingBytes = request.outgoing.method === 'HEAD' ? NaN : Number(findHeader(headers, 'content-length'))
      request.head(status, headers, stream)
    } else if (type === frameTypes.data) {
      // The client of a forwarded request would take the excess for its next response.
      if (remainingBytes === undefined || payload.length > remainingBytes) throw wrongLength()
      open.remainingBytes = remainingBytes - payload.length
      stream.onData(payload.length)
      request.data(payload, stream)
    } else if (type === frameTypes.end) {
      if (remainingBytes === undefined || remainingBytes > 0) throw wrongLength()
      stream.close()
      this.#remove(stream)
      request.end()
    }
  }

  #sendBody(stream: Stream, body: Exclude<OutgoingRequest['body'], string>): void {
    if (body === null) stream.end()
    else if (Buffer.isBuffer(body))
      stream.write(body, () => {
        stream.end()
      })
    else
      upload(stream, body).catch((error: unknown) => {
        this.#abort(stream, error as Error)
      })
  }

  #resend({ stream, request }: OutgoingStream): void {
    stream.reset()
    this.#remove(stream)
    request.resend()
  }

  #abort(stream: Stream, error: Error): void {
    const request = this.#streams.get(stream.id)?.request
    stream.reset()
    this.#remove(stream)
    request?.failed(error, true)
  }

  #remove({ id }: Stream): void {
    this.#streams.delete(id)
    if (this.#isRetired) this.retire()
  }
}

async function upload(stream: Stream, body: AsyncIterable<Buffer>): Promise<void> {
  for await (const chunk of body) {
    await new Promise<void>(resolve => {
      stream.write(chunk, resolve)
    })
    if (stream.isClosed) return
  }
  stream.end()
}

const resetError = new MusterError('CLUSTER_RESET', 'it aborted the request')

const wrongLength = (): Error => invalidMessage('the body of a response does not match its head')
