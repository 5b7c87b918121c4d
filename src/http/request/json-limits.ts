/** Maximum nesting: more than any API request needs. Each level costs stack wherever the value is traversed. */
const maxDepth = 100
/**
 * Maximum commas. A service with 1,000 checks has about 10,000, and each value takes microseconds to parse, validate
 * and store.
 */
const maxCommas = 16_384

const [quote, backslash, comma, openList, closeList, openObject, closeObject] = Buffer.from('"\\,[]{}')

/**
 * Returns which complexity limit a body exceeds, or undefined. Scans the raw bytes, which is much cheaper than parsing,
 * and does not validate the JSON.
 */
export function jsonExcess(body: Buffer): string | undefined {
  let depth = 0
  let commas = 0
  let isInString = false
  for (let at = 0; at < body.length; at++) {
    const byte = body[at]
    if (byte === quote) isInString = !isInString
    else if (isInString) {
      if (byte === backslash) at++
    } else if (byte === comma) {
      if (++commas > maxCommas) return `it holds more than ${maxCommas} values`
    } else if (byte === openList || byte === openObject) {
      if (++depth > maxDepth) return `it is nested more than ${maxDepth} deep`
    } else if (byte === closeList || byte === closeObject) depth--
  }
  return undefined
}
