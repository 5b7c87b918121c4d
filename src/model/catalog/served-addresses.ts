// Which address DNS serves for a node or an instance. Pure.
import { isNonEmpty } from '../../lib/data/non-empty.js'
import { parseAddress } from '../../lib/net/address-bytes.js'

/** A node or a service. */
export interface Addressed {
  readonly address: string
  readonly taggedAddresses?: Readonly<Record<string, string | { readonly address: string }>> | null | undefined
}

export type Family = 4 | 6

function taggedAddress({ taggedAddresses }: Addressed, ...names: readonly string[]): string | undefined {
  const values = names.map(name => taggedAddresses?.[name])
  return values.map(value => (typeof value === 'object' ? value.address : value)).find(isNonEmpty)
}

/** Undefined for a host name. */
function familyOf(address: string): Family | undefined {
  const bytes = parseAddress(address)
  if (bytes === undefined) return undefined
  return bytes.length === 4 ? 4 : 6
}

/** Returns the address for a query that names no family. With `wan`, a WAN address takes precedence. */
export const defaultAddress = (entry: Addressed, wan = false): string =>
  (wan ? taggedAddress(entry, 'wan') : undefined) ?? entry.address

/**
 * Returns the address for an A or AAAA query, or '' if there is none. That is the tagged address of the family, or else
 * the default address if it is of that family or a host name.
 */
export function addressInFamily(entry: Addressed, family: Family, wan = false): string {
  const tagged = taggedAddress(entry, ...(wan ? [`wan_ipv${family}`] : []), `lan_ipv${family}`)
  if (tagged !== undefined) return tagged
  const address = defaultAddress(entry, wan)
  return (familyOf(address) ?? family) === family ? address : ''
}

/** Like {@link addressInFamily}. A service without an address of its own has that of its node. */
export const instanceAddressInFamily = (service: Addressed, node: Addressed, family: Family): string =>
  addressInFamily(service, family) || (service.address === '' ? addressInFamily(node, family) : '')

/** Returns one address for a node or an instance. If DNS serves both families, that of `address` decides. */
export function mainAddress(entry: Addressed, nodeAddress = ''): string {
  const family = familyOf(entry.address || nodeAddress) ?? 4
  return instanceAddressInFamily(entry, { address: nodeAddress }, family)
}

export const recordKindOf = (address: string): 'record' | 'alias' | undefined => {
  if (address === '') return undefined
  return familyOf(address) === undefined ? 'alias' : 'record'
}
