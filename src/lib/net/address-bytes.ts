import { isIPv4, isIPv6 } from 'node:net'

/**
 * Returns the 4 or 16 bytes of an IP address, or undefined if it is invalid. An IPv4-mapped IPv6 address yields 4
 * bytes.
 */
export function parseAddress(text: string): Uint8Array | undefined {
  const bytes = addressBytes(text)
  return bytes !== undefined && isMapped(bytes) ? bytes.slice(12) : bytes
}

/** Like {@link parseAddress}, but every IPv6 address yields 16 bytes. */
export function addressBytes(text: string): Uint8Array | undefined {
  if (isIPv4(text)) return Uint8Array.from(text.split('.'), Number)
  if (!isIPv6(text) || text.includes('%')) return undefined
  const bytes = new Uint8Array(16)
  const halves = text.split('::')
  const head = groups(halves[0] ?? '')
  const tail = groups(halves[1] ?? '')
  bytes.set(head, 0)
  bytes.set(tail, 16 - tail.length)
  return bytes
}

function groups(text: string): number[] {
  if (text === '') return []
  return text.split(':').flatMap(group => {
    if (group.includes('.')) return group.split('.').map(Number)
    const word = Number.parseInt(group, 16)
    return [word >> 8, word & 0xff]
  })
}

const isMapped = (bytes: Uint8Array): boolean =>
  bytes[10] === 0xff && bytes[11] === 0xff && bytes.subarray(0, 10).every(byte => byte === 0)
