import { yieldIfDue } from '../async/in-slices.js'

const [quote, backslash, closeBracket, openBrace, closeBrace] = Buffer.from('"\\]{}')

/**
 * Maps the text of each object in a JSON array, and yields to the event loop in between. `map` validates that text.
 * @throws SyntaxError if the input is no array, or is cut off
 */
export async function mapArrayItems<Item>(json: Buffer, map: (item: Buffer) => Item): Promise<Item[]> {
  if (!json.toString('latin1', 0, 64).trimStart().startsWith('[')) throw new SyntaxError('expected a JSON array')
  const items: Item[] = []
  for (let at = json.indexOf('[') + 1; at < json.length; at++) {
    if (json[at] === closeBracket) return items
    if (json[at] !== openBrace) continue
    const start = at
    at = closingBrace(json, start)
    items.push(map(json.subarray(start, at + 1)))
    await yieldIfDue()
  }
  throw new SyntaxError('the JSON array is cut off')
}

function closingBrace(json: Buffer, start: number): number {
  let depth = 0
  for (let at = start; at < json.length; at++) {
    const byte = json[at]
    if (byte === openBrace) depth++
    else if (byte === closeBrace && --depth === 0) return at
    else if (byte === quote) for (at++; at < json.length && json[at] !== quote; at++) if (json[at] === backslash) at++
  }
  return json.length
}
