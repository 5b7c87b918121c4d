import { firstBytes } from '../../lib/http/first-bytes.js'

const maxTags = 1024
/** Maximum total size of a service's tags. */
const maxTagBytes = 128 * 1024
/**
 * The catalog copies a service's tags into each of its checks. This limits the total size of the copies in one
 * registration.
 */
const maxCopiedTagBytes = 16 * 1024 * 1024
/** Maximum size of a check's output in the catalog. */
const maxOutputBytes = 256 * 1024

/** Describes the limit that a service's tags exceed, if any. `checks` is the number of checks registered with it. */
export function tagsProblem(tags: readonly string[] = [], checks = 0): string | undefined {
  if (tags.length > maxTags) return `the service has ${tags.length} tags, at most ${maxTags} are allowed`
  const bytes = tags.reduce((sum, tag) => sum + Buffer.byteLength(tag), 0)
  if (bytes > maxTagBytes) return `the tags of the service are ${bytes} bytes long, at most ${maxTagBytes} are allowed`
  // Quotes and a comma are stored with each tag.
  const copied = (bytes + 3 * tags.length) * checks
  return copied > maxCopiedTagBytes
    ? `${checks} checks with a copy of the service's tags take ${copied} bytes, at most ${maxCopiedTagBytes} are allowed`
    : undefined
}

/** Describes the limit that a check's output exceeds, if any. */
export function outputProblem(output = ''): string | undefined {
  const bytes = Buffer.byteLength(output)
  return bytes > maxOutputBytes
    ? `the check output is ${bytes} bytes long, at most ${maxOutputBytes} are allowed`
    : undefined
}

/** Room for the note that {@link firstBytes} appends. */
const noteBytes = 64

/** The output of an agent's check as the catalog stores it: truncated to the limit. Idempotent. */
export const storedOutput = (output: string): string =>
  outputProblem(output) === undefined ? output : firstBytes(output, maxOutputBytes - noteBytes)
