import { GrpcError, grpcCode } from './grpc-error.js'

/** The compression flag and the length that precede every message. */
const prefixBytes = 5

/** Returns a message with its prefix. */
export function prefixed(message: Uint8Array): Buffer {
  const frame = Buffer.allocUnsafe(prefixBytes + message.length)
  frame[0] = 0
  frame.writeUInt32BE(message.length, 1)
  frame.set(message, prefixBytes)
  return frame
}

/** Splits a response body into messages. Copies only messages that span several chunks. */
export class GrpcMessageReader {
  readonly #maxBytes: number
  readonly #onMessage: (message: Buffer) => void
  #pieces: Buffer[] = []
  #bufferedBytes = 0
  /** Size of the prefix or message being read. */
  #neededBytes = prefixBytes
  #inMessage = false

  constructor(maxBytes: number, onMessage: (message: Buffer) => void) {
    this.#maxBytes = maxBytes
    this.#onMessage = onMessage
  }

  /** Whether a message is incomplete. */
  get isPartial(): boolean {
    return this.#inMessage || this.#bufferedBytes > 0
  }

  /** @throws GrpcError for a message that is compressed or too large, and whatever `onMessage` throws */
  push(bytes: Buffer): void {
    let at = 0
    while (this.#bufferedBytes + bytes.length - at >= this.#neededBytes) {
      const end = at + this.#neededBytes - this.#bufferedBytes
      const complete = this.#assemble(bytes.subarray(at, end))
      at = end
      if (this.#inMessage) {
        this.#inMessage = false
        this.#neededBytes = prefixBytes
        this.#onMessage(complete)
      } else {
        this.#neededBytes = lengthOf(complete, this.#maxBytes)
        this.#inMessage = true
      }
    }
    if (at === bytes.length) return
    this.#pieces.push(bytes.subarray(at))
    this.#bufferedBytes += bytes.length - at
  }

  #assemble(last: Buffer): Buffer {
    if (this.#bufferedBytes === 0) return last
    const complete = Buffer.concat([...this.#pieces, last], this.#neededBytes)
    this.#pieces = []
    this.#bufferedBytes = 0
    return complete
  }
}

function lengthOf(prefix: Buffer, maxBytes: number): number {
  if (prefix[0] !== 0) throw new GrpcError(grpcCode.internal, 'unexpected compressed message')
  const length = prefix.readUInt32BE(1)
  if (length > maxBytes) throw new GrpcError(grpcCode.exhausted, `a message of ${length} bytes`)
  return length
}
