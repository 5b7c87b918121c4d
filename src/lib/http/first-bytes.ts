/** Truncates output to `limit` bytes at a character boundary, and appends a note if it was truncated. */
export function firstBytes(output: string, limit: number): string {
  const total = Buffer.byteLength(output)
  if (total <= limit) return output
  const bytes = Buffer.from(output)
  let end = limit
  while (end > 0 && ((bytes[end] ?? 0) & 0xc0) === 0x80) end--
  return `${bytes.toString('utf8', 0, end)} ... (captured ${limit} of ${total} bytes)`
}
