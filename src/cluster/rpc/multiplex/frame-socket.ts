import type { Duplex } from 'node:stream'
import type { Clock } from '../../../lib/async/clock.js'
import { invalidMessage } from '../message-fields.js'
import { hungUpError } from '../unreachable.js'
import {
  ackAfterBytes,
  encodeFrames,
  frameHeaderBytes,
  FrameReader,
  frameTypes,
  noPayload,
  type Frame,
} from './frames.js'
import { SendQueues } from './send-queues.js'
import { SendWindow } from './send-window.js'

/** Bytes of unsent output at which bodies wait, and at which a server stops reading further requests. */
const outputBytes = { full: 256 * 1024, overflow: 4 * 1024 * 1024 }
/**
 * When the frames have cost `perTurn`, reading pauses until the next turn of the event loop. A frame costs 1 if it is
 * only queued, so thousands of blocking queries do not hold up the frames behind them.
 */
const readCost = { handled: 64, perTurn: 4096 }
const ackPayloadBytes = 6

export interface FrameSocketEvents {
  /** Bytes have arrived. Called before their frames are reported. */
  onInput?(): void
  /** Returns whether the frame has started substantial work. An exception closes the connection. */
  onFrame(frame: Frame): boolean
  /** Called once. */
  onClosed(error: Error): void
}

/** Reads and writes the frames of one connection. The frames of one turn of the event loop share a write. */
export class FrameSocket {
  readonly #socket: Duplex
  readonly #isServer: boolean
  readonly #events: FrameSocketEvents
  readonly #reader = new FrameReader()
  readonly #window: SendWindow
  readonly waiting = new SendQueues()
  #output: Frame[] = []
  #outputBytes = 0
  #costSincePause = 0
  #receivedBytes = 0
  #ackDueAt = ackAfterBytes
  #isClosed = false

  constructor(socket: Duplex, side: 'client' | 'server', events: FrameSocketEvents, clock: Clock) {
    this.#window = new SendWindow(() => clock.monotonic())
    this.#socket = socket
    this.#isServer = side === 'server'
    this.#events = events
    const onEnd = (): void => {
      if (!this.#isClosed) this.close(hungUpError())
    }
    socket.on('data', this.#read).on('end', onEnd).on('close', onEnd).on('error', this.close).resume()
    // Tells the server that this agent sends acknowledgments, before its first response.
    if (!this.#isServer) this.#acknowledge()
  }

  get isFull(): boolean {
    return this.#outputBytes + this.#socket.writableLength >= outputBytes.full
  }

  /** The bytes that a sender may add now. If there are none, it joins `waiting`. */
  get room(): number {
    return this.isFull ? 0 : this.#window.room
  }

  send(type: number, id: number, payload = noPayload): void {
    if (this.#isClosed) return
    this.#outputBytes += frameHeaderBytes + payload.length
    this.#window.recordSent(frameHeaderBytes + payload.length)
    if (this.#output.push({ type, id, payload }) === 1) setImmediate(this.#flush)
  }

  /** Closes the connection once all output is written. */
  end(): void {
    this.#flush()
    this.#socket.end(() => this.#socket.destroy())
  }

  readonly close = (error: Error): void => {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#socket.destroy()
    this.#events.onClosed(error)
  }

  readonly #flush = (): void => {
    if (this.#output.length > 0 && this.#socket.writable)
      this.#socket.write(encodeFrames(this.#output), this.#serveWaiting)
    this.#output = []
    this.#outputBytes = 0
  }

  readonly #serveWaiting = (): void => {
    this.waiting.serve(() => !this.#isClosed && this.room > 0)
  }

  readonly #read = (chunk: Buffer): void => {
    if (!this.#socket.writable) return
    let wasPinged = false
    this.#receivedBytes += chunk.length
    try {
      this.#events.onInput?.()
      for (const frame of this.#reader.read(chunk)) {
        if (this.#isClosed) return
        this.#costSincePause++
        if (frame.type === frameTypes.ping) wasPinged = true
        else if (frame.type === frameTypes.ack) this.#onAck(frame.payload)
        else if (this.#events.onFrame(frame)) this.#costSincePause += readCost.handled
      }
    } catch (error) {
      this.close(error as Error)
    }
    if (wasPinged && this.#isServer) this.send(frameTypes.pong, 0)
    if (this.#receivedBytes >= this.#ackDueAt) {
      this.#ackDueAt = this.#receivedBytes + ackAfterBytes
      this.#acknowledge()
    }
    if (this.#costSincePause >= readCost.perTurn) this.#pause()
  }

  /** It is also a sign of life for a client whose ping waits behind its requests. */
  #acknowledge(): void {
    const payload = Buffer.allocUnsafe(ackPayloadBytes)
    payload.writeUIntBE(this.#receivedBytes, 0, ackPayloadBytes)
    this.send(frameTypes.ack, 0, payload)
  }

  #onAck(payload: Buffer): void {
    if (payload.length < ackPayloadBytes) throw invalidMessage('an acknowledgment cannot be read')
    this.#window.recordAcknowledged(payload.readUIntBE(0, ackPayloadBytes))
    this.#serveWaiting()
  }

  /** A client never waits for its own output, since both sides could then wait for each other. */
  #pause(): void {
    const socket = this.#socket.pause()
    this.#costSincePause = 0
    if (this.#isServer && socket.writableLength >= outputBytes.overflow) socket.once('drain', () => socket.resume())
    else setImmediate(() => socket.resume())
  }
}
