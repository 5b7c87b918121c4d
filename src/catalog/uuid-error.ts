/** Returns the error message of Consul's UUID index for an ID, or undefined if it is valid. */
export function uuidError(id: string): string | undefined {
  if (Buffer.byteLength(id) !== 36) return 'index error: UUID must be 36 characters'
  const hyphens = id.split('-').length - 1
  if (hyphens > 4) return `index error: UUID should have maximum of 4 "-"; got ${hyphens}`
  const digits = id.replaceAll('-', '')
  if (digits.length % 2 !== 0) return 'index error: Input (without hyphens) must be even length'
  // Hyphen positions are not checked: client test suites send 36 hex digits and expect "no such session", not "invalid
  // id".
  const [invalid] = /[^0-9a-f]/iu.exec(digits) ?? []
  if (invalid === undefined) return undefined
  return `index error: Invalid UUID: encoding/hex: invalid byte: U+${(Buffer.from(invalid)[0] ?? 0).toString(16).toUpperCase().padStart(4, '0')} '${invalid}'`
}
