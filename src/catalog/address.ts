import { isIPv6, SocketAddress } from 'node:net'

/** Normalizes an address so that `2001:DB8:0::1` matches `2001:db8::1`. Host names are lowercased. */
export function canonicalAddress(address: string): string {
  if (!address.includes(':')) return address.toLowerCase()
  return isIPv6(address) ? new SocketAddress({ address, family: 'ipv6' }).address : address.toLowerCase()
}
