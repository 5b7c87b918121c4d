import type { DnsRecord } from './records.js'

/** Returns an address as the hex digits of `<hex>.addr.<dc>.<domain>`. */
export const addressToHex = (address: Uint8Array): string => Buffer.from(address).toString('hex')

/** Parses 8 or 32 hex digits; undefined if a character is not hex. The caller checks the length. */
export const addressFromHex = (digits: string): Uint8Array | undefined =>
  /^[0-9a-f]+$/i.test(digits) ? Uint8Array.from(Buffer.from(digits, 'hex')) : undefined

/**
 * Formats an address as the catalog stores it: dotted IPv4, or IPv6 with the longest zero run compressed (RFC 5952).
 */
export function formatAddress(address: Uint8Array): string {
  if (address.length === 4) return address.join('.')
  const words = Array.from({ length: 8 }, (_, at) => ((address[at * 2] ?? 0) << 8) | (address[at * 2 + 1] ?? 0))
  let best = { start: -1, length: 1 }
  for (let start = 0; start < 8; start++) {
    let length = 0
    while (start + length < 8 && words[start + length] === 0) length++
    if (length > best.length) best = { start, length }
  }
  const hex = words.map(word => word.toString(16))
  if (best.start < 0) return hex.join(':')
  return `${hex.slice(0, best.start).join(':')}::${hex.slice(best.start + best.length).join(':')}`
}

export const isLoopback = (address: Uint8Array): boolean =>
  address.length === 4 ? address[0] === 127 : address.every((byte, at) => byte === (at === 15 ? 1 : 0))

export const addressRecord = (name: string, ttl: number, address: Uint8Array): DnsRecord => ({
  type: address.length === 4 ? 'A' : 'AAAA',
  name,
  ttl,
  address,
})
