/** A metadata error. Without `key` it concerns the map as a whole. */
export interface MetaError {
  readonly key?: string
  readonly text: string
}

const pairLimit = 64
const keyLimit = 128
/** Bytes. */
const valueLimit = 512

/**
 * Validates metadata and returns the first error, with Consul's message. Keys that start with `consul-` are allowed
 * only if `reserved` is set, as it is for filters.
 */
export function metaError(meta: Readonly<Record<string, string>>, reserved = false): MetaError | undefined {
  const pairs = Object.entries(meta)
  if (pairs.length > pairLimit) return { text: `Node metadata cannot contain more than ${pairLimit} key/value pairs` }
  for (const [key, value] of pairs) {
    const text = pairError(key, value, reserved)
    if (text !== undefined)
      return { key, text: `Couldn't load metadata pair ('${short(key)}', '${short(value)}'): ${text}` }
  }
  return undefined
}

/** Truncates a long value for an error message. */
const short = (text: string): string => (text.length > 600 ? `${text.slice(0, 40)}…` : text)

function pairError(key: string, value: string, reserved: boolean): string | undefined {
  if (key === '') return 'Key cannot be blank'
  if (!/^[A-Za-z0-9_-]+$/.test(key)) return 'Key contains invalid characters'
  if (key.length > keyLimit) return `Key is too long (limit: ${keyLimit} characters)`
  if (!reserved && key.startsWith('consul-')) return "Key prefix 'consul-' is reserved for internal use"
  // A UTF-16 unit is at most three bytes, so short values need no counting.
  return value.length * 3 > valueLimit && Buffer.byteLength(value) > valueLimit
    ? `Value is too long (limit: ${valueLimit} characters)`
    : undefined
}
