import { invalidMessage } from '../message-fields.js'
import type { FrameSocket } from './frame-socket.js'
import { frameTypes, maxDataBytes, noPayload, windowBytes } from './frames.js'
import type { SendClass } from './send-queues.js'

/**
 * A `tiny` body never waits for room, since it costs no more than its head. Blocking queries are the exception, because
 * thousands can end at once. A body of the HTTP API beyond `small` is bulk.
 */
const bodyBytes = { tiny: 1024, small: 16 * 1024 }

/** What a stream sends: part of an RPC, the response to a blocking query, or anything else of the HTTP API. */
export type StreamContent = 'rpc' | 'blocking' | 'api'

/** One request and its response on a connection. Its flow control lets a slow reader delay only its own stream. */
export class Stream {
  readonly id: number
  paused = false
  /** The bytes of the body that have been sent. */
  sentBytes = 0
  readonly #socket: FrameSocket
  readonly #content: StreamContent
  #unsentHead: Buffer | undefined
  #sendLimit = windowBytes
  #unsent = noPayload
  #onSent: (() => void) | undefined
  /** Received bytes for which the peer has not been granted new credit. */
  #receivedBytes = 0
  #isClosed = false

  constructor(socket: FrameSocket, id: number, content: StreamContent) {
    this.#content = content
    this.#socket = socket
    this.id = id
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  sendHead(head: readonly unknown[]): void {
    this.#unsentHead = Buffer.from(JSON.stringify(head))
    if (this.#content !== 'blocking' || this.#socket.room > 0) this.#flushHead()
    else if (!this.#isClosed) this.#socket.waiting.add(this, 'blocking')
  }

  /** Calls `onSent`, possibly at once, when the next chunk may be written or the stream has closed. */
  write(chunk: Buffer, onSent: () => void): void {
    this.#unsent = this.#isClosed ? noPayload : chunk
    this.#onSent = onSent
    this.sendMore()
  }

  /** Sends at most one frame of the current chunk, and then lets the other streams take their turns. */
  sendMore(): void {
    const unsent = this.#unsent
    const isTiny = this.sentBytes + unsent.length <= bodyBytes.tiny && this.#content !== 'blocking'
    const room = isTiny ? Infinity : this.#socket.room
    const size = Math.min(unsent.length, maxDataBytes, this.#sendLimit - this.sentBytes, room)
    if (room > 0) this.#flushHead()
    else if (unsent.length > 0 && this.#unsentHead !== undefined) this.#socket.waiting.delete(this)
    if (size > 0) {
      this.#send(frameTypes.data, size === unsent.length ? unsent : unsent.subarray(0, size))
      this.#unsent = size === unsent.length ? noPayload : unsent.subarray(size)
      this.sentBytes += size
    }
    if (this.#unsent.length === 0) this.#finishWrite()
    else if (this.sentBytes < this.#sendLimit) this.#socket.waiting.add(this, this.#sendClass)
  }

  end(): void {
    this.#flushHead()
    this.#send(frameTypes.end)
  }

  /** Aborts the stream at the peer too. */
  reset(): void {
    this.#send(frameTypes.reset)
    this.close()
  }

  close(): void {
    this.#isClosed = true
    this.#unsent = noPayload
    this.#socket.waiting.delete(this)
    this.#finishWrite()
  }

  onCredit(): void {
    this.#sendLimit += maxDataBytes
    this.sendMore()
  }

  /** @throws MusterError CLUSTER_MESSAGE if the peer has sent more than it may */
  onData(size: number): void {
    this.#receivedBytes += size
    if (this.#receivedBytes > windowBytes) throw invalidMessage('a stream exceeds its window')
    if (!this.paused) this.resume()
  }

  /** Stops granting credit. Up to a window of data may still arrive. */
  pause(): void {
    this.paused = true
  }

  resume(): void {
    this.paused = false
    for (; this.#receivedBytes >= maxDataBytes; this.#receivedBytes -= maxDataBytes) this.#send(frameTypes.credit)
  }

  get #sendClass(): SendClass {
    if (this.#content !== 'rpc' && this.sentBytes + this.#unsent.length > bodyBytes.small) return 'bulk'
    return this.#content === 'blocking' ? 'blocking' : 'urgent'
  }

  #flushHead(): void {
    if (this.#unsentHead !== undefined) this.#send(frameTypes.head, this.#unsentHead)
    this.#unsentHead = undefined
  }

  #send(type: number, payload?: Buffer): void {
    if (!this.#isClosed) this.#socket.send(type, this.id, payload)
  }

  #finishWrite(): void {
    const onSent = this.#onSent
    this.#onSent = undefined
    onSent?.()
  }
}
