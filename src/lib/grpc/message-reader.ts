import { GrpcFault, grpcCode } from './fault.js'

/** The compression flag and the length that precede every message. */
const prefixBytes = 5

/** Returns a message with its prefix. */
export function prefixed(message: Uint8Array): Buffer {
  const made = Buffer.allocUnsafe(prefixBytes + message.length)
  made[0] = 0
  made.writeUInt32BE(message.length, 1)
  made.set(message, prefixBytes)
  return made
}

/** Splits a response body into messages. Copies only messages that span several chunks. */
export class MessageReader {
  readonly #maxBytes: number
  readonly #take: (message: Buffer) => void
  #pieces: Buffer[] = []
  #have = 0
  /** Size of the prefix or message being read. */
  #need = prefixBytes
  #inMessage = false

  constructor(maxBytes: number, take: (message: Buffer) => void) {
    this.#maxBytes = maxBytes
    this.#take = take
  }

  /** Whether a message is incomplete. */
  get isPartial(): boolean {
    return this.#inMessage || this.#have > 0
  }

  /** @throws GrpcError for a message that is compressed or too large, and whatever `onMessage` throws */
  push(bytes: Buffer): void {
    let at = 0
    while (this.#have + bytes.length - at >= this.#need) {
      const end = at + this.#need - this.#have
      const whole = this.#whole(bytes.subarray(at, end))
      at = end
      if (this.#inMessage) {
        this.#inMessage = false
        this.#need = prefixBytes
        this.#take(whole)
      } else {
        this.#need = lengthOf(whole, this.#maxBytes)
        this.#inMessage = true
      }
    }
    if (at === bytes.length) return
    this.#pieces.push(bytes.subarray(at))
    this.#have += bytes.length - at
  }

  #whole(last: Buffer): Buffer {
    if (this.#have === 0) return last
    const whole = Buffer.concat([...this.#pieces, last], this.#need)
    this.#pieces = []
    this.#have = 0
    return whole
  }
}

function lengthOf(prefix: Buffer, maxBytes: number): number {
  if (prefix[0] !== 0) throw new GrpcFault(grpcCode.internal, 'unexpected compressed message')
  const length = prefix.readUInt32BE(1)
  if (length > maxBytes) throw new GrpcFault(grpcCode.exhausted, `a message of ${length} bytes`)
  return length
}
