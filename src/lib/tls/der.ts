/*
 * Encodes the subset of ASN.1 DER that certificates need. Each value has exactly one encoding, so the same certificate
 * always yields the same bytes.
 */

/** Tags of ITU-T X.690. */
const tags = {
  boolean: 0x01,
  integer: 0x02,
  bits: 0x03,
  octets: 0x04,
  oid: 0x06,
  utf8: 0x0c,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
} as const

function tagged(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts)
  const { length } = content
  const lengthBytes = length < 0x80 ? [length] : length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff]
  if (length > 0xffff) throw new RangeError(`a value of ${length} bytes is too long for a certificate`)
  return Buffer.concat([Buffer.from([tag, ...lengthBytes]), content])
}

export const sequence = (...parts: readonly Uint8Array[]): Buffer => tagged(tags.sequence, ...parts)
export const setOf = (part: Uint8Array): Buffer => tagged(tags.set, part)
export const octets = (bytes: Uint8Array): Buffer => tagged(tags.octets, bytes)
export const utf8 = (text: string): Buffer => tagged(tags.utf8, Buffer.from(text))
export const booleanTrue: Buffer = tagged(tags.boolean, Buffer.from([0xff]))

/** A context-specific tag. A `constructed` one holds encoded values; others hold raw bytes. */
export const context = (number: number, content: Uint8Array, constructed = false): Buffer =>
  tagged((constructed ? 0xa0 : 0x80) | number, content)

/** Encodes a non-negative integer from big-endian bytes. */
export function integer(bytes: Uint8Array): Buffer {
  const first = bytes.findIndex(byte => byte !== 0)
  const short = first < 0 ? Buffer.alloc(1) : Buffer.from(bytes.subarray(first))
  // A set high bit would make it negative.
  return (short[0] ?? 0) < 0x80 ? tagged(tags.integer, short) : tagged(tags.integer, Buffer.alloc(1), short)
}

/** Encodes whole bytes as a BIT STRING. */
export const bits = (bytes: Uint8Array): Buffer => tagged(tags.bits, Buffer.alloc(1), bytes)

/** Encodes named bits, numbered from 0, omitting trailing zero bits. */
export function namedBits(...numbers: readonly number[]): Buffer {
  const value = numbers.reduce((byte, number) => byte | (0x80 >> number), 0)
  return tagged(tags.bits, Buffer.from([7 - Math.max(...numbers), value]))
}

/** Encodes an object identifier from its dotted form. */
export function oid(dotted: string): Buffer {
  const [first = 0, second = 0, ...rest] = dotted.split('.').map(Number)
  return tagged(tags.oid, Buffer.from([first * 40 + second, ...rest.flatMap(base128)]))
}

function base128(number: number): readonly number[] {
  const bytes = [number & 0x7f]
  for (let left = number >>> 7; left > 0; left >>>= 7) bytes.unshift((left & 0x7f) | 0x80)
  return bytes
}

/** Encodes a time to the second. Certificates require UTCTime through 2049 and GeneralizedTime after that. */
export function time(milliseconds: number): Buffer {
  const text = `${new Date(milliseconds).toISOString().slice(0, 19).replace(/[-:T]/g, '')}Z`
  return text < '2050'
    ? tagged(tags.utcTime, Buffer.from(text.slice(2)))
    : tagged(tags.generalizedTime, Buffer.from(text))
}

/** One encoded value. */
export interface DerValue {
  readonly tag: number
  readonly content: Buffer
  /** Includes the tag and length. */
  readonly raw: Buffer
}

/** Splits bytes into consecutive values. Use only on input that a real parser has already validated. */
export function valuesIn(bytes: Buffer): readonly DerValue[] {
  const values: DerValue[] = []
  for (let at = 0; at < bytes.length;) {
    const first = bytes[at + 1] ?? 0
    const longer = first < 0x80 ? 0 : first & 0x7f
    const length = longer === 0 ? first : bytes.readUIntBE(at + 2, longer)
    const start = at + 2 + longer
    const end = start + length
    values.push({ tag: bytes[at] ?? 0, content: bytes.subarray(start, end), raw: bytes.subarray(at, end) })
    at = end
  }
  return values
}
