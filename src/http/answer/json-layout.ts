const indent = 4
const [quote, backslash, comma, colon, openList, closeList, openObject, closeObject] = Buffer.from('"\\,:[]{}')
const newline = 0x0a

/** The length of {@link layoutJson}'s result, without building it. */
export const layoutLength = (compact: Buffer): number => layOut(compact, undefined)

/**
 * Formats compact JSON as `?pretty` shows it: four spaces, a newline at the end. It works on the bytes, since numbers
 * above 2^53 would not survive parsing.
 */
export function layoutJson(compact: Buffer, length = layoutLength(compact)): Buffer {
  const pretty = Buffer.alloc(length, ' ')
  layOut(compact, pretty)
  return pretty
}

/** Writes everything but the added spaces to `out`, and returns the total length. */
function layOut(compact: Buffer, out: Buffer | undefined): number {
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
  for (let at = 0; at < compact.length; at++) {
    const byte = compact[at]
    if (byte === closeList || byte === closeObject) {
      depth--
      breakLine()
    }
    put(byte)
    if (byte === quote) {
      for (at++; at < compact.length && compact[at] !== quote; at++) {
        if (compact[at] === backslash) put(compact[at++])
        put(compact[at])
      }
      put(quote)
    } else if (byte === colon) length++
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
