/** Thrown for bytes that are not a valid message of the expected type. */
export class MalformedMessage extends Error {
  constructor(what: string) {
    super(`malformed message: ${what}`)
    this.name = 'MalformedMessage'
  }
}

/** The protobuf wire types that etcd and gRPC health messages use, including in unknown fields. */
export const wire = { varint: 0, fixed64: 1, bytes: 2, fixed32: 5 } as const

const firstSize = 256
const two32 = 2 ** 32

/**
 * Encodes a protobuf message back to front, so that each length is known when it is written. Write fields in reverse
 * order.
 */
export class ProtobufWriter {
  #bytes = Buffer.allocUnsafe(firstSize)
  #at = firstSize

  /** Returns the message without copying. Do not write afterwards. */
  finish(): Buffer {
    return this.#bytes.subarray(this.#at)
  }

  /** Writes a uint64. */
  unsigned(field: number, value: bigint): void {
    let left = value
    const groups: number[] = []
    for (; left >= 128n; left >>= 7n) groups.push(Number(left & 127n) | 128)
    groups.push(Number(left))
    this.#makeRoom(groups.length)
    this.#at -= groups.length
    this.#bytes.set(groups, this.#at)
    this.#varint(field * 8 + wire.varint)
  }

  /** Writes a nested message; `write` writes its fields. */
  message<Value>(field: number, value: Value, write: (writer: ProtobufWriter, value: Value) => void): void {
    const left = this.#bytes.length - this.#at
    write(this, value)
    this.#varint(this.#bytes.length - this.#at - left)
    this.#varint(field * 8 + wire.bytes)
  }

  /** Writes a non-negative safe integer. */
  integer(field: number, value: number): void {
    this.#varint(value)
    this.#varint(field * 8 + wire.varint)
  }

  bytes(field: number, value: Uint8Array): void {
    this.#makeRoom(value.length)
    this.#at -= value.length
    this.#bytes.set(value, this.#at)
    this.#varint(value.length)
    this.#varint(field * 8 + wire.bytes)
  }

  #varint(value: number): void {
    let size = 1
    for (let left = value; left >= 128; left = Math.floor(left / 128)) size++
    this.#makeRoom(size)
    let at = (this.#at -= size)
    let left = value
    for (; left >= 128; left = Math.floor(left / 128)) this.#bytes[at++] = (left % 128) | 128
    this.#bytes[at] = left
  }

  #makeRoom(size: number): void {
    if (this.#at >= size) return
    const written = this.#bytes.subarray(this.#at)
    const larger = Buffer.allocUnsafe(Math.max(2 * this.#bytes.length, written.length + size))
    this.#at = larger.length - written.length
    larger.set(written, this.#at)
    this.#bytes = larger
  }
}

/**
 * Decodes a protobuf message field by field. `tag` returns the next field's tag (field number times 8 plus wire type),
 * and one of the other methods reads its value. Bytes are returned as subarrays of the message.
 * @throws MalformedMessage from every method, on invalid input
 */
export class ProtobufReader {
  readonly #bytes: Buffer
  #at = 0
  #end: number
  /** The low and high 32 bits of the last varint. */
  #low = 0
  #high = 0

  constructor(bytes: Buffer) {
    this.#bytes = bytes
    this.#end = bytes.length
  }

  get more(): boolean {
    return this.#at < this.#end
  }

  tag(): number {
    this.#varint()
    if (this.#high !== 0 || this.#low < 8) throw new MalformedMessage('a field has no number')
    return this.#low
  }

  /** @throws MalformedMessage also if the value is not a safe integer */
  integer(): number {
    this.#varint()
    const value = (this.#high | 0) * two32 + this.#low
    if (!Number.isSafeInteger(value)) throw new MalformedMessage('a number is out of bounds')
    return value
  }

  /** Reads a uint64. */
  unsigned(): bigint {
    this.#varint()
    return (BigInt(this.#high) << 32n) | BigInt(this.#low)
  }

  bytes(): Buffer {
    const length = this.#length()
    this.#at += length
    return this.#bytes.subarray(this.#at - length, this.#at)
  }

  /** Reads a nested message; `read` must consume all of it. */
  message<Value>(read: (reader: ProtobufReader) => Value): Value {
    const outer = this.#end
    const length = this.#length()
    this.#end = this.#at + length
    const value = read(this)
    this.#end = outer
    return value
  }

  skip(tag: number): void {
    switch (tag & 7) {
      case wire.varint:
        this.#varint()
        return
      case wire.bytes:
        this.#skipBytes(this.#length())
        return
      case wire.fixed64:
        this.#skipBytes(8)
        return
      case wire.fixed32:
        this.#skipBytes(4)
        return
      default:
        throw new MalformedMessage(`wire type ${tag & 7} is not a protobuf type that is read here`)
    }
  }

  #skipBytes(count: number): void {
    if (this.#end - this.#at < count) throw new MalformedMessage('it ends too early')
    this.#at += count
  }

  #length(): number {
    this.#varint()
    if (this.#high !== 0 || this.#low > this.#end - this.#at) throw new MalformedMessage('it ends too early')
    return this.#low
  }

  #varint(): void {
    let low = 0
    let high = 0
    for (let shift = 0; shift < 70; shift += 7) {
      if (this.#at >= this.#end) throw new MalformedMessage('it ends too early')
      const byte = this.#bytes[this.#at++] ?? 0
      const bits = byte & 127
      if (shift < 28) low |= bits << shift
      else if (shift === 28) {
        low |= bits << 28
        high = bits >>> 4
      } else high |= bits << (shift - 32)
      if (byte < 128) {
        this.#low = low >>> 0
        this.#high = high >>> 0
        return
      }
    }
    throw new MalformedMessage('a number is too long')
  }
}
