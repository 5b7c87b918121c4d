import { formatAddress } from '../records/addresses.js'

/**
 * Returns the client's subnet option for the response, with scope 0 (valid for all clients) or the full prefix length
 * (valid for that subnet).
 */
export function echoSubnet(subnet: Uint8Array, perClient: boolean): Uint8Array {
  const echo = Uint8Array.from(subnet)
  echo[3] = perClient ? (subnet[2] ?? 0) : 0
  return echo
}

/** Returns the address in a client subnet option, zero-padded after the prefix; undefined for an unknown family. */
export function subnetAddress(subnet: Uint8Array): string | undefined {
  const size = subnet[1] === 1 ? 4 : 16
  if (subnet[0] !== 0 || (subnet[1] !== 1 && subnet[1] !== 2)) return undefined
  const address = new Uint8Array(size)
  address.set(subnet.subarray(4, 4 + size))
  return formatAddress(address)
}
