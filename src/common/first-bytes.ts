/**
 * The first bytes of a report, with a note when that is not all; a character that the cut would go through is left out.
 */
export function firstBytes(output: string, limit: number): string {
  const total = Buffer.byteLength(output)
  if (total <= limit) return output
  const bytes = Buffer.from(output)
  let end = limit
  while (end > 0 && ((bytes[end] ?? 0) & 0xc0) === 0x80) end--
  return `${bytes.toString('utf8', 0, end)} ... (captured ${limit} of ${total} bytes)`
}
