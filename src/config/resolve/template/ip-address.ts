import { addressBytes } from '../../../lib/net/address-bytes.js'

/** An IP address as a number, with its prefix length. */
export interface IpAddress {
  readonly family: 4 | 6
  readonly value: bigint
  /** 0 to 32, or 0 to 128 for IPv6. */
  readonly prefix: number
}

/** Returns the address length of a family, in bits. */
export const bitsOf = (family: 4 | 6): number => (family === 4 ? 32 : 128)

/**
 * Parses `10.0.0.1`, `10.0.0.0/8` or the IPv6 equivalents. The prefix defaults to the full length. Returns undefined
 * for invalid input.
 */
export function parseIp(text: string): IpAddress | undefined {
  const [, address = '', length] = /^([^/]+)(?:\/(\d{1,3}))?$/.exec(text) ?? []
  const bytes = addressBytes(address)
  if (bytes === undefined) return undefined
  const family = bytes.length === 4 ? 4 : 6
  const prefix = length === undefined ? bitsOf(family) : Number(length)
  if (prefix > bitsOf(family)) return undefined
  return { family, value: bytes.reduce((value, byte) => (value << 8n) | BigInt(byte), 0n), prefix }
}

/** Formats an address; IPv6 in compressed form (RFC 5952). */
export function ipText(family: 4 | 6, value: bigint): string {
  if (family === 4) return [24n, 16n, 8n, 0n].map(shift => String((value >> shift) & 0xffn)).join('.')
  const groups = Array.from({ length: 8 }, (_, i) => ((value >> BigInt(112 - 16 * i)) & 0xffffn).toString(16))
  return new URL(`http://[${groups.join(':')}]`).hostname.slice(1, -1)
}

/** Returns the first and last address of an address's network. */
export function networkOf({ family, value, prefix }: IpAddress): { readonly first: bigint; readonly last: bigint } {
  const hosts = (1n << BigInt(bitsOf(family) - prefix)) - 1n
  return { first: value - (value & hosts), last: value | hosts }
}

export function contains(network: IpAddress, { family, value }: IpAddress): boolean {
  const { first, last } = networkOf(network)
  return family === network.family && value >= first && value <= last
}
