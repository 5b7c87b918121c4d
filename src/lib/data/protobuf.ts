/** Thrown for bytes that are not a valid message of the expected type. */
export class MalformedMessage extends Error {
  constructor(what: string) {
    super(`malformed message: ${what}`)
    this.name = 'MalformedMessage'
  }
}

/** The protobuf wire types that etcd and gRPC health messages use, including in unknown fields. */
const wire = { varint: 0, fixed64: 1, bytes: 2, fixed32: 5 } as const

const firstSize = 256
const two32 = 2 ** 32

/**
 * Encodes a protobuf message back to front, so that each length is known when it is written. Write fields in reverse
 * order. Undefined and default values are omitted.
 */
export class ProtobufWriter {
  #bytes = Buffer.allocUnsafe(firstSize)
  #at = firstSize

  /** Returns the message without copying. Do not write afterwards. */
  finish(): Buffer {
    return this.#bytes.subarray(this.#at)
  }

  bytes(field: number, value: Uint8Array | undefined): void {
    if (value !== undefined && value.length > 0) this.#lengthDelimited(field, value)
  }

  text(field: number, value: string): void {
    if (value !== '') this.#lengthDelimited(field, Buffer.from(value))
  }

  texts(field: number, values: readonly string[]): void {
    for (let i = values.length - 1; i >= 0; i--) this.#lengthDelimited(field, Buffer.from(values[i] ?? ''))
  }

  flag(field: number, value: boolean | undefined): void {
    if (value === true) this.#number(field, 1)
  }

  /** Writes a non-negative safe integer. */
  integer(field: number, value: number | undefined): void {
    if (value !== undefined && value !== 0) this.#number(field, value)
  }

  /** Writes an integer in a oneof, where 0 must not be omitted. */
  alternative(field: number, value: number | undefined): void {
    if (value !== undefined) this.#number(field, value)
  }

  /** Writes a 64-bit integer given as a decimal string. */
  id(field: number, value: string | undefined): void {
    if (value !== undefined && value !== '0') this.unsigned(field, BigInt.asUintN(64, BigInt(value)))
  }

  /** Writes a uint64, even if it is 0, as proto2 required fields need. */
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
  message<Value>(field: number, value: Value | undefined, write: (writer: ProtobufWriter, value: Value) => void): void {
    if (value === undefined) return
    const left = this.#bytes.length - this.#at
    write(this, value)
    this.#varint(this.#bytes.length - this.#at - left)
    this.#varint(field * 8 + wire.bytes)
  }

  messages<Value>(
    field: number,
    values: readonly Value[],
    write: (writer: ProtobufWriter, value: Value) => void,
  ): void {
    for (let i = values.length - 1; i >= 0; i--) this.message(field, values[i], write)
  }

  #number(field: number, value: number): void {
    this.#varint(value)
    this.#varint(field * 8 + wire.varint)
  }

  #lengthDelimited(field: number, value: Uint8Array): void {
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

  flag(): boolean {
    this.#varint()
    return this.#low !== 0 || this.#high !== 0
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
    return this.#asBigInt()
  }

  /** Reads a uint64 as a decimal string. */
  id(): string {
    this.#varint()
    return this.#high === 0 ? String(this.#low) : this.#asBigInt().toString()
  }

  /** Reads an int64 as a decimal string. */
  signedId(): string {
    this.#varint()
    return this.#high === 0 ? String(this.#low) : BigInt.asIntN(64, this.#asBigInt()).toString()
  }

  bytes(): Buffer {
    const length = this.#length()
    this.#at += length
    return this.#bytes.subarray(this.#at - length, this.#at)
  }

  text(): string {
    const length = this.#length()
    this.#at += length
    return this.#bytes.toString('utf8', this.#at - length, this.#at)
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

  #asBigInt(): bigint {
    return (BigInt(this.#high) << 32n) | BigInt(this.#low)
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
