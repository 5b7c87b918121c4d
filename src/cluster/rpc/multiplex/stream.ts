import { invalidMessage } from '../message-reader.js'
import type { FrameSocket } from './frame-socket.js'
import { frameTypes, maxDataBytes, noPayload, windowBytes } from './frames.js'

/** A body of up to this many bytes is sent even while the output is full, since it costs no more than its head. */
const smallBytes = 1024

/** One request and its response on a connection. Its flow control lets a slow reader delay only its own stream. */
export class Stream {
  readonly id: number
  paused = false
  /** The bytes of the body that have been sent. */
  sentBytes = 0
  readonly #socket: FrameSocket
  #sendLimit = windowBytes
  #unsent = noPayload
  #onSent: (() => void) | undefined
  /** Received bytes for which the peer has not been granted new credit. */
  #receivedBytes = 0
  #isClosed = false

  constructor(socket: FrameSocket, id: number) {
    this.#socket = socket
    this.id = id
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  sendHead(head: readonly unknown[]): void {
    this.#send(frameTypes.head, Buffer.from(JSON.stringify(head)))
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
    const size = Math.min(unsent.length, maxDataBytes, this.#sendLimit - this.sentBytes)
    if (size > 0 && (this.sentBytes + size <= smallBytes || !this.#socket.isFull)) {
      this.#send(frameTypes.data, size === unsent.length ? unsent : unsent.subarray(0, size))
      this.#unsent = size === unsent.length ? noPayload : unsent.subarray(size)
      this.sentBytes += size
    }
    if (this.#unsent.length === 0) this.#finishWrite()
    else if (this.sentBytes < this.#sendLimit) this.#socket.waiting.add(this)
  }

  end(): void {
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

  #send(type: number, payload?: Buffer): void {
    if (!this.#isClosed) this.#socket.send(type, this.id, payload)
  }

  #finishWrite(): void {
    const onSent = this.#onSent
    this.#onSent = undefined
    onSent?.()
  }
}
