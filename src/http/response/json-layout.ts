import { runAtOnce, type Work } from '../../lib/async/in-slices.js'

const indent = 4
const [quote, backslash, comma, colon, openList, closeList, openObject, closeObject] = Buffer.from('"\\,:[]{}')
const newline = 0x0a
/** From this length on, a native copy is faster than a loop. */
const longString = 64

const bytesPerStep = 64 * 1024

/** The length of {@link layoutJson}'s result, without building it. */
export const layoutLength = (compact: Buffer): number => runAtOnce(layOut(compact, undefined))

/**
 * Formats compact JSON for `?pretty`, with four-space indentation and a trailing newline. Works on the bytes, since
 * parsing would corrupt numbers above 2^53.
 */
export const layoutJson = (compact: Buffer): Buffer => runAtOnce(layingOut(compact, Infinity)) ?? compact

/** Like {@link layoutJson}. Returns undefined if the result would exceed `maxBytes`. */
export function* layingOut(compact: Buffer, maxBytes: number): Work<Buffer | undefined> {
  const length = yield* layOut(compact, undefined)
  if (length > maxBytes) return undefined
  const pretty = Buffer.alloc(length, ' ')
  yield* layOut(compact, pretty)
  return pretty
}

/** Writes everything but the added spaces to `out`, and returns the total length. */
function* layOut(compact: Buffer, out: Buffer | undefined): Work<number> {
  let length = 0
  let depth = 0
  const put = (byte = 0): void => {
    if (out !== undefined) out[length] = byte
    length++
  }
  const breakLine = (): void => {
    put(newline)
    length += indent * depth
  }
  for (let at = 0, stepEnd = bytesPerStep; at < compact.length; at++) {
    if (at >= stepEnd) {
      stepEnd = at + bytesPerStep
      yield
    }
    const byte = compact[at]
    if (byte === closeList || byte === closeObject) {
      depth--
      breakLine()
    }
    if (byte === quote) {
      const end = stringEnd(compact, at)
      if (out !== undefined && end - at > longString) length += compact.copy(out, length, at, end)
      else if (out === undefined) length += end - at
      else for (; at < end; at++) put(compact[at])
      at = end - 1
      continue
    }
    put(byte)
    if (byte === colon) length++
    else if (byte === comma) breakLine()
    else if (byte === openList || byte === openObject) {
      if (compact[at + 1] === closeList || compact[at + 1] === closeObject) put(compact[++at])
      else {
        depth++
        breakLine()
      }
    }
  }
  put(newline)
  return length
}

/** The position after the string that starts at `start`. */
function stringEnd(json: Buffer, start: number): number {
  for (let end = json.indexOf(0x22, start + 1); end >= 0; end = json.indexOf(0x22, end + 1)) {
    let backslashes = 0
    while (json[end - 1 - backslashes] === backslash) backslashes++
    if (backslashes % 2 === 0) return end + 1
  }
  return json.length
}
