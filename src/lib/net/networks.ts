import { BlockList, isIP } from 'node:net'

export interface Networks {
  /**
   * Whether a network contains the address. Handles IPv4-mapped addresses (`::ffff:10.0.0.1`) and ignores zones
   * (`%eth0`).
   */
  has(address: string): boolean
}

/**
 * Parses CIDRs such as `10.0.0.0/8`; a bare address matches only itself. Returns undefined for an empty list, which
 * means no restriction.
 */
export function networks(cidrs: readonly string[]): Networks | undefined {
  if (cidrs.length === 0) return undefined
  const list = new BlockList()
  for (const cidr of cidrs) {
    const [address = '', bits] = cidr.split('/')
    const family = isIP(address) === 6 ? 'ipv6' : 'ipv4'
    list.addSubnet(address, bits === undefined ? (family === 'ipv6' ? 128 : 32) : Number(bits), family)
  }
  return {
    has: address => {
      const plain = address.replace(/^::ffff:(?=\d+\.)/, '').replace(/%.*$/, '')
      return list.check(plain, isIP(plain) === 6 ? 'ipv6' : 'ipv4')
    },
  }
}
