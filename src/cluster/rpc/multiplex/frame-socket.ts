import type { Duplex } from 'node:stream'
import { hungUpError } from '../unreachable.js'
import { encodeFrames, frameHeaderBytes, FrameReader, frameTypes, noPayload, type Frame } from './frames.js'

/** Bytes of unsent output at which bodies wait, and at which a server stops reading further requests. */
const outputBytes = { full: 256 * 1024, overflow: 4 * 1024 * 1024 }
/**
 * When the frames have cost `perTurn`, reading pauses until the next turn of the event loop. A frame costs 1 if it is
 * only queued, so thousands of blocking queries do not hold up the frames behind them.
 */
const readCost = { handled: 64, perTurn: 4096 }
/** A server sends a pong after this much input, because a ping may wait behind megabytes of requests. */
const pongAfterBytes = 16 * 1024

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
  /** The senders that wait until the output is no longer full, in the order of their turns. */
  readonly waiting = new Set<{ sendMore(): void }>()
  #output: Frame[] = []
  #outputBytes = 0
  #costSincePause = 0
  #bytesSincePong = 0
  #isClosed = false

  constructor(socket: Duplex, side: 'client' | 'server', events: FrameSocketEvents) {
    this.#socket = socket
    this.#isServer = side === 'server'
    this.#events = events
    const onEnd = (): void => {
      if (!this.#isClosed) this.close(hungUpError())
    }
    socket.on('data', this.#read).on('end', onEnd).on('close', onEnd).on('error', this.close).resume()
  }

  get isFull(): boolean {
    return this.#outputBytes + this.#socket.writableLength >= outputBytes.full
  }

  send(type: number, id: number, payload = noPayload): void {
    if (this.#isClosed) return
    this.#outputBytes += frameHeaderBytes + payload.length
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
      this.#socket.write(encodeFrames(this.#output), this.#onWritten)
    this.#output = []
    this.#outputBytes = 0
  }

  readonly #onWritten = (): void => {
    for (const sender of this.waiting) {
      if (this.isFull) return
      this.waiting.delete(sender)
      sender.sendMore()
    }
  }

  readonly #read = (chunk: Buffer): void => {
    if (!this.#socket.writable) return
    try {
      this.#events.onInput?.()
      for (const frame of this.#reader.read(chunk)) {
        if (this.#isClosed) return
        this.#costSincePause++
        if (frame.type === frameTypes.ping) this.#bytesSincePong = Infinity
        else if (this.#events.onFrame(frame)) this.#costSincePause += readCost.handled
      }
    } catch (error) {
      this.close(error as Error)
    }
    if (this.#isServer && (this.#bytesSincePong += chunk.length) >= pongAfterBytes) {
      this.#bytesSincePong = 0
      this.send(frameTypes.pong, 0)
    }
    if (this.#costSincePause >= readCost.perTurn) this.#pause()
  }

  /** A client never waits for its own output, since both sides could then wait for each other. */
  #pause(): void {
    const socket = this.#socket.pause()
    this.#costSincePause = 0
    if (this.#isServer && socket.writableLength >= outputBytes.overflow) socket.once('drain', () => socket.resume())
    else setImmediate(() => socket.resume())
  }
}
