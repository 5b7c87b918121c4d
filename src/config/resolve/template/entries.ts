import type { InterfaceAddress } from '../interface-address.js'
import { bitsOf, ipText, networkOf, parseIp, type IpAddress, contains } from './ip-address.js'
import { isForwardable, isOfRfc } from './special-networks.js'

/** An interface address as seen by templates. */
export interface InterfaceEntry {
  readonly name: string
  readonly isDefault: boolean
  readonly flags: number
  readonly ip: IpAddress
}

/** The kernel's interface flags (netdevice(7)). */
export const interfaceFlags = {
  'up': 0x1,
  'broadcast': 0x2,
  'loopback': 0x8,
  'point-to-point': 0x10,
  'multicast': 0x1000,
} as const

/** An interface without kernel flags is assumed to be up. */
export const entriesOf = (interfaces: readonly InterfaceAddress[]): readonly InterfaceEntry[] =>
  interfaces.flatMap(({ name, address, prefix, flags = interfaceFlags.up, isDefault = false }) => {
    const ip = parseIp(prefix === undefined ? address : `${address}/${prefix}`)
    return ip === undefined ? [] : [{ name, isDefault, flags, ip }]
  })

/** Formats an entry as `10.0.0.1/8`, or as the bare address if the prefix is full length. */
export const entryText = ({ ip }: InterfaceEntry): string =>
  `${ipText(ip.family, ip.value)}${ip.prefix === bitsOf(ip.family) ? '' : `/${ip.prefix}`}`

/** The attributes for `attr` and `join`, by name. Undefined if one does not apply to the address family. */
export const attributes: Readonly<Record<string, (entry: InterfaceEntry) => string | undefined>> = {
  address: ({ ip }) => ipText(ip.family, ip.value),
  host: ({ ip }) => ipText(ip.family, ip.value),
  string: entryText,
  name: ({ name }) => name,
  type: ({ ip }) => `IPv${ip.family}`,
  port: () => '0',
  mask_bits: ({ ip }) => String(ip.prefix),
  size: ({ ip }) => String(1n << BigInt(bitsOf(ip.family) - ip.prefix)),
  network: ({ ip }) => ipText(ip.family, networkOf(ip).first),
  netmask: ({ ip }) =>
    ipText(ip.family, (1n << BigInt(bitsOf(ip.family))) - (1n << BigInt(bitsOf(ip.family) - ip.prefix))),
  broadcast: ({ ip }) => (ip.family === 4 ? ipText(4, networkOf(ip).last) : undefined),
  first_usable: ({ ip }) => ipText(ip.family, networkOf(ip).first + (ip.family === 4 && ip.prefix < 31 ? 1n : 0n)),
  last_usable: ({ ip }) => ipText(ip.family, networkOf(ip).last - (ip.family === 4 && ip.prefix < 31 ? 1n : 0n)),
}

/** Compares two entries; 0 defers to the next sort key. */
export type Order = (a: InterfaceEntry, b: InterfaceEntry) => number

const compare = <Value>(a: Value, b: Value): number => (a < b ? -1 : a > b ? 1 : 0)
const first = (a: boolean, b: boolean): number => compare(!a, !b)

/** Ascending sort keys for `sort`, by name. `address` and `size` treat entries of different families as equal. */
export const orders: Readonly<Record<string, Order>> = {
  address: (a, b) => (a.ip.family === b.ip.family ? compare(a.ip.value, b.ip.value) : 0),
  default: (a, b) => first(a.isDefault, b.isDefault),
  name: (a, b) => compare(a.name, b.name),
  port: () => 0,
  private: (a, b) => first(isOfRfc('6890', a.ip), isOfRfc('6890', b.ip)),
  size: (a, b) => (a.ip.family === b.ip.family ? compare(a.ip.prefix, b.ip.prefix) : 0),
  type: (a, b) => compare(a.ip.family, b.ip.family),
}

/** Stable sort by several keys, in order of precedence. */
export const sorted = (entries: readonly InterfaceEntry[], by: readonly Order[]): readonly InterfaceEntry[] =>
  [...entries].sort((a, b) => by.reduce((result, order) => (result !== 0 ? result : order(a, b)), 0))

const isInNetworks = (entry: InterfaceEntry, list: string): boolean =>
  parseNetworks(list)?.some(network => contains(network, entry.ip)) === true
const parseNetworks = (list: string): readonly IpAddress[] | undefined => {
  const networks = list.split('|').map(parseIp)
  return networks.every(network => network !== undefined) ? networks : undefined
}

/** Returns a matcher for a list such as `10.0.0.0/8|192.168.0.0/16`, or undefined if the list is invalid. */
export const byNetwork = (list: string): ((entry: InterfaceEntry) => boolean) | undefined =>
  parseNetworks(list) === undefined ? undefined : entry => isInNetworks(entry, list)

/** Flags that describe an address rather than its interface. */
export const addressFlags: Readonly<Record<string, (entry: InterfaceEntry) => boolean>> = {
  'forwardable': ({ ip }) => isForwardable(ip),
  'global unicast': entry =>
    !isInNetworks(
      entry,
      '0.0.0.0/32|255.255.255.255/32|127.0.0.0/8|169.254.0.0/16|224.0.0.0/4|::/127|fe80::/10|ff00::/8',
    ),
  'interface-local multicast': entry => isInNetworks(entry, 'ff01::/16'),
  'link-local multicast': entry => isInNetworks(entry, '224.0.0.0/24|ff02::/16'),
  'link-local unicast': entry => isInNetworks(entry, '169.254.0.0/16|fe80::/10'),
  'loopback': entry => isInNetworks(entry, '127.0.0.0/8|::1'),
  'multicast': entry => isInNetworks(entry, '224.0.0.0/4|ff00::/8'),
  'unspecified': entry => isInNetworks(entry, '0.0.0.0|::'),
}
