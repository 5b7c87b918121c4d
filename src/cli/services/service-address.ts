import { isNonEmpty } from '../../lib/data/non-empty.js'
import { fieldsOf } from '../../lib/data/plain-data.js'
import { hostPort } from '../../lib/net/host-port.js'
import type { ApiClient } from '../api/client.js'

export interface ServiceAddresses {
  readonly Address: string
  readonly TaggedAddresses?: Readonly<Record<string, { readonly Address: string } | undefined>> | null
}

/** The address that an A query returns for an instance, or else the one that an AAAA query returns. */
export function dnsAddress({ Address, TaggedAddresses: tagged }: ServiceAddresses, nodeAddress: string): string {
  return [tagged?.lan_ipv4?.Address, tagged?.lan_ipv6?.Address, Address].find(isNonEmpty) ?? nodeAddress
}

/** `10.0.0.1:80`, without the part that is not set or not known. */
export const addressText = (address: string, port: number): string => (port === 0 ? address : hostPort(address, port))

/**
 * Returns the address that DNS gives for the agent's services that have none of their own. It is '' if the token may
 * not read the node, and for Consul and earlier releases.
 */
export async function readNodeAddress(client: ApiClient): Promise<string> {
  const { NodeAddress } = fieldsOf(await client.get<unknown>('/v1/agent/sync').catch(() => undefined))
  return typeof NodeAddress === 'string' ? NodeAddress : ''
}
