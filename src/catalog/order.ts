/**
 * Encodes a pair as a unique string that sorts by `first`, then `second`. The separator starts with NUL, which sorts
 * before everything; a NUL in `first` is escaped.
 */
export function pair(first: string, second: string): string {
  const safe = first.includes('\0') ? first.replaceAll('\0', '\0\u0002') : first
  // Use `join` for long-lived strings, since V8 keeps the result of a template literal as a rope.
  return [safe, second].join('\0\u0001')
}
