import { invalidMessage } from '../message-fields.js'
import { tryParseJson } from '../../../lib/data/plain-data.js'

/*
 * The wire format of a multiplexed connection. Each frame starts with its type (1 byte), the ID of its stream (6 bytes)
 * and the length of its payload (4 bytes), in big-endian order. A stream carries one request and its response. Each of
 * the two is a `head` frame, any number of `data` frames, and an `end` frame. Frames of unknown types are ignored.
 */

export const frameTypes = {
  /** JSON: `[method, target, headers]` or `[status, headers]`, with a flat list of names and values. */
  head: 1,
  data: 2,
  /** The end of a response also closes the stream, even if the request is not complete. */
  end: 3,
  /** Aborts the stream. */
  reset: 4,
  /** Allows the peer to send another {@link maxDataBytes} on the stream. */
  credit: 5,
  /** Requests a `pong`. Both have the stream ID 0. */
  ping: 6,
  pong: 7,
  /** The bytes that its sender has received on the connection (6 bytes). Its stream ID is 0. */
  ack: 8,
} as const

/** The largest payload of a `data` frame. Larger bodies take turns with those of the other streams. */
export const maxDataBytes = 64 * 1024
/** The bytes of a body that may be sent before its receiver grants credit for more. */
export const windowBytes = 8 * maxDataBytes
/** A receiver acknowledges this many bytes at a time. */
export const ackAfterBytes = 16 * 1024

export const frameHeaderBytes = 11
/** Fits the longest headers that agents forward, after escaping. */
const maxPayloadBytes = 4 * 1024 * 1024

export const noPayload: Buffer = Buffer.alloc(0)

export interface Frame {
  readonly type: number
  readonly id: number
  readonly payload: Buffer
}

export function encodeFrames(frames: readonly Frame[]): Buffer {
  const bytes = Buffer.allocUnsafe(frames.reduce((sum, { payload }) => sum + frameHeaderBytes + payload.length, 0))
  let at = 0
  for (const { type, id, payload } of frames) {
    bytes[at] = type
    bytes.writeUIntBE(id, at + 1, 6)
    bytes.writeUInt32BE(payload.length, at + 7)
    bytes.set(payload, at + frameHeaderBytes)
    at += frameHeaderBytes + payload.length
  }
  return bytes
}

/** Returns the elements of a `head` frame, or none if it is malformed. */
export function parseHead(payload: Buffer): readonly unknown[] {
  const head = tryParseJson(payload.toString())
  return Array.isArray(head) ? head : []
}

/** Parses frames as the chunks of a connection arrive. */
export class FrameReader {
  #chunks: Buffer[] = []
  #size = 0
  /** The size at which parsing can continue. */
  #needed = frameHeaderBytes

  /**
   * Returns the frames that the chunk completes. Their payloads share its memory.
   * @throws MusterError CLUSTER_MESSAGE
   */
  read(chunk: Buffer): readonly Frame[] {
    const frames: Frame[] = []
    this.#chunks.push(chunk)
    this.#size += chunk.length
    if (this.#size < this.#needed) return frames
    const bytes = this.#chunks.length === 1 ? chunk : Buffer.concat(this.#chunks)
    let at = 0
    for (;;) {
      const length = bytes.length - at < frameHeaderBytes ? 0 : bytes.readUInt32BE(at + 7)
      if (length > maxPayloadBytes) throw invalidMessage(`a frame is larger than ${maxPayloadBytes} bytes`)
      this.#needed = frameHeaderBytes + length
      if (bytes.length - at < this.#needed) break
      const payload = length === 0 ? noPayload : bytes.subarray(at + frameHeaderBytes, at + this.#needed)
      frames.push({ type: bytes.readUInt8(at), id: bytes.readUIntBE(at + 1, 6), payload })
      at += this.#needed
    }
    this.#size = bytes.length - at
    this.#chunks = this.#size === 0 ? [] : [bytes.subarray(at)]
    return frames
  }
}
