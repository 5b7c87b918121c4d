/** Encodes plain data in the old MessagePack format that Consul writes, which has one type for strings and bytes. */
export function packMessage(value: unknown): Buffer {
  if (value === null || value === undefined) return Buffer.from([0xc0])
  if (typeof value === 'boolean') return Buffer.from([value ? 0xc3 : 0xc2])
  if (typeof value === 'bigint') return number(0xcf, 8, bytes => bytes.writeBigUInt64BE(value))
  if (typeof value === 'number') return packNumber(value)
  if (typeof value === 'string') return packRaw(Buffer.from(value))
  if (value instanceof Uint8Array) return packRaw(value)
  if (Array.isArray(value))
    return Buffer.concat([head(value.length, 0x90, 16, 0xdc), ...value.map((item: unknown) => packMessage(item))])
  const pairs = Object.entries(value)
  return Buffer.concat([
    head(pairs.length, 0x80, 16, 0xde),
    ...pairs.flatMap(([key, item]) => [packRaw(Buffer.from(key)), packMessage(item)]),
  ])
}

function packNumber(value: number): Buffer {
  if (!Number.isSafeInteger(value) || Object.is(value, -0)) return number(0xcb, 8, bytes => bytes.writeDoubleBE(value))
  if (value >= 0 && value < 0x80) return Buffer.from([value])
  if (value < 0 && value >= -0x20) return Buffer.from([value + 0x100])
  return value < 0
    ? number(0xd3, 8, bytes => bytes.writeBigInt64BE(BigInt(value)))
    : number(0xcf, 8, bytes => bytes.writeBigUInt64BE(BigInt(value)))
}

function number(code: number, size: number, write: (bytes: Buffer) => unknown): Buffer {
  const bytes = Buffer.alloc(size)
  write(bytes)
  return Buffer.concat([Buffer.from([code]), bytes])
}

const packRaw = (bytes: Uint8Array): Buffer => Buffer.concat([head(bytes.length, 0xa0, 32, 0xda), bytes])

/** Encodes a length: in the type byte if it is below `small`, otherwise as 16 or 32 bits after it. */
function head(length: number, code: number, small: number, wide: number): Buffer {
  if (length < small) return Buffer.from([code + length])
  const bytes = Buffer.alloc(length < 0x10000 ? 3 : 5)
  bytes[0] = length < 0x10000 ? wide : wide + 1
  bytes.writeUIntBE(length, 1, bytes.length - 1)
  return bytes
}
