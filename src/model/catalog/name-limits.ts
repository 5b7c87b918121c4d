import { isPrintable, printable } from '../../lib/text/printable.js'

/**
 * Maximum node name in bytes, slightly more than DNS allows. Together with {@link maxIdBytes}, a key fits the smallest
 * store's limit.
 */
export const maxNodeBytes = 255
/** Maximum ID or name in the catalog, in bytes. */
export const maxIdBytes = 1024
/** Maximum service ID on an agent, in bytes. Leaves room for check ID prefixes such as `_service_maintenance:`. */
export const maxServiceIdBytes = 1000

/** Ten times the length of a long KV key in practice, yet small enough to index. */
export const maxKvKeyBytes = 4096

/** Returns an error message if `text` exceeds `limit` bytes. */
export function lengthError(what: string, text: string, limit: number): string | undefined {
  // A UTF-16 unit is at most three bytes, so short strings need no counting.
  if (text.length * 3 <= limit) return undefined
  const length = Buffer.byteLength(text)
  return length <= limit
    ? undefined
    : `${what} "${text.slice(0, 40)}…" is ${length} bytes long, at most ${limit} are allowed`
}

/** Validates a node name from a config file or another agent. Returns an error message if it is invalid. */
export function nodeNameError(name: string): string | undefined {
  if (name === '') return 'the node has no name'
  if (!isPrintable(name)) return `the node name ${printable(JSON.stringify(name.slice(0, 100)))} has control characters`
  return lengthError('the node name', name, maxNodeBytes)
}
