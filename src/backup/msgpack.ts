/*
 * Decodes the subset of MessagePack that Consul writes. A single `raw` type covers strings and bytes, so the caller
 * specifies which keys hold bytes. Values can be skipped without decoding them, as most of an archive is.
 */

/** A value's header. `size` counts the bytes, list items or map pairs from `start`. */
interface ValueHeader {
  readonly kind: 'scalar' | 'raw' | 'extension' | 'list' | 'map'
  readonly size: number
  readonly start: number
}

type Layout = readonly [ValueHeader['kind'], bytes: number]

const family = (kind: ValueHeader['kind'], ...widths: readonly number[]): readonly Layout[] =>
  widths.map(bytes => [kind, bytes])

/** For codes 0xc0 to 0xdf, the number of bytes that follow: the value itself or its length field. */
const layouts: readonly (Layout | undefined)[] = [
  ...family('scalar', 0), // nil
  undefined,
  ...family('scalar', 0, 0), // false, true
  ...family('raw', 1, 2, 4), // bin
  ...family('extension', 1, 2, 4),
  ...family('scalar', 4, 8), // float
  ...family('scalar', 1, 2, 4, 8), // uint
  ...family('scalar', 1, 2, 4, 8), // int
  ...family('scalar', 2, 3, 5, 9, 17), // fixext
  ...family('raw', 1, 2, 4), // str
  ...family('list', 2, 4),
  ...family('map', 2, 4),
]

/**
 * Returns undefined if the header is incomplete.
 * @throws Error for an invalid type byte
 */
function headerAt(bytes: Buffer, at: number): ValueHeader | undefined {
  const code = bytes[at]
  if (code === undefined) return undefined
  const start = at + 1
  if (code < 0x80 || code >= 0xe0) return { kind: 'scalar', size: 0, start }
  if (code < 0x90) return { kind: 'map', size: code & 0x0f, start }
  if (code < 0xa0) return { kind: 'list', size: code & 0x0f, start }
  if (code < 0xc0) return { kind: 'raw', size: code & 0x1f, start }
  const layout = layouts[code - 0xc0]
  if (layout === undefined) throw new Error('a value has an unknown type')
  const [kind, count] = layout
  if (kind === 'scalar') return { kind, size: count, start }
  if (start + count > bytes.length) return undefined
  // An extension has a type byte between its length and its data.
  const size = bytes.readUIntBE(start, count) + (kind === 'extension' ? 1 : 0)
  return { kind, size, start: start + count }
}

/**
 * Returns the end offset of the value at `at`, or undefined if it is incomplete. Does not decode the value, whatever
 * its depth or length.
 * @throws Error for invalid MessagePack
 */
export function valueEnd(bytes: Buffer, at: number): number | undefined {
  let end = at
  for (let left = 1; left > 0; left--) {
    const header = headerAt(bytes, end)
    if (header === undefined) return undefined
    end = header.start
    if (header.kind === 'list') left += header.size
    else if (header.kind === 'map') left += 2 * header.size
    else end += header.size
    if (end > bytes.length) return undefined
  }
  return end
}

/** Far above any catalog object. Bounds how much a small input can expand. */
const limits = { depth: 32, values: 200_000 }

/**
 * Decodes the first value as plain data. Maps become objects. Raw bytes become strings, except under the keys in
 * `binary`; those and extensions stay bytes. Integers above 2^53 become bigints.
 * @throws Error if the value is malformed, too deep or has too many parts
 */
export const readValue = (bytes: Buffer, binary: ReadonlySet<string>): unknown => new ValueReader(bytes, binary).read()

class ValueReader {
  readonly #bytes: Buffer
  readonly #binary: ReadonlySet<string>
  #at = 0
  #values = 0

  constructor(bytes: Buffer, binary: ReadonlySet<string>) {
    this.#bytes = bytes
    this.#binary = binary
  }

  read(depth = 0, isBinary = false): unknown {
    const code = this.#bytes[this.#at] ?? 0
    const header = headerAt(this.#bytes, this.#at)
    if (header === undefined) throw new Error('unexpected EOF')
    if (depth > limits.depth || ++this.#values > limits.values) throw new Error('a value has too many parts')
    this.#at = header.start
    if (header.kind === 'list') return this.#list(header.size, depth)
    if (header.kind === 'map') return this.#map(header.size, depth)
    const end = header.start + header.size
    if (end > this.#bytes.length) throw new Error('unexpected EOF')
    this.#at = end
    if (header.kind === 'scalar') return this.#scalar(code, header)
    const raw = this.#bytes.subarray(header.start, end)
    return isBinary || header.kind === 'extension' ? raw : raw.toString()
  }

  #list(size: number, depth: number): readonly unknown[] {
    const items: unknown[] = []
    for (let i = 0; i < size; i++) items.push(this.read(depth + 1))
    return items
  }

  #map(size: number, depth: number): Readonly<Record<string, unknown>> {
    const pairs: [string, unknown][] = []
    for (let i = 0; i < size; i++) {
      const key = String(this.read(depth + 1))
      pairs.push([key, this.read(depth + 1, this.#binary.has(key))])
    }
    return Object.fromEntries(pairs)
  }

  #scalar(code: number, { start, size }: ValueHeader): unknown {
    const bytes = this.#bytes
    if (code < 0x80) return code
    if (code >= 0xe0) return code - 0x100
    switch (code) {
      case 0xc0:
        return null
      case 0xc2:
      case 0xc3:
        return code === 0xc3
      case 0xca:
        return bytes.readFloatBE(start)
      case 0xcb:
        return bytes.readDoubleBE(start)
      case 0xcf:
        return exact(bytes.readBigUInt64BE(start))
      case 0xd3:
        return exact(bytes.readBigInt64BE(start))
      default:
        if (code >= 0xd4) return bytes.subarray(start, start + size)
        return code < 0xd0 ? bytes.readUIntBE(start, size) : bytes.readIntBE(start, size)
    }
  }
}

const exact = (value: bigint): number | bigint =>
  value <= Number.MAX_SAFE_INTEGER && value >= Number.MIN_SAFE_INTEGER ? Number(value) : value
