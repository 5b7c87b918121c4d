import { fieldsOf } from '../../lib/data/plain-data.js'
import { hostPort } from '../../lib/net/host-port.js'
import { mainAddress, type Addressed } from '../../model/catalog/served-addresses.js'
import type { ApiClient } from '../api/client.js'

/** The addresses of a service or a node in the HTTP API. */
export interface ApiAddresses {
  readonly Address: string
  readonly TaggedAddresses?: Readonly<Record<string, string | { readonly Address: string } | undefined>> | null
}

export function addressed({ Address, TaggedAddresses }: ApiAddresses): Addressed {
  const tagged = Object.entries(TaggedAddresses ?? {}).map(
    ([name, value = '']) => [name, typeof value === 'string' ? value : value.Address] as const,
  )
  return { address: Address, taggedAddresses: Object.fromEntries(tagged) }
}

/** The address that DNS serves for an instance. */
export const dnsAddress = (service: ApiAddresses, nodeAddress: string): string =>
  mainAddress(addressed(service), nodeAddress)

/** `10.0.0.1:80`, without the part that is not set or not known. */
export const addressText = (address: string, port: number): string => (port === 0 ? address : hostPort(address, port))

/**
 * Returns the address that DNS gives for the agent's services that have none of their own. It is '' if the token may
 * not read the node, and for Consul.
 */
export async function readNodeAddress(client: ApiClient): Promise<string> {
  const { NodeAddress } = fieldsOf(await client.get<unknown>('/v1/agent/sync').catch(() => undefined))
  return typeof NodeAddress === 'string' ? NodeAddress : ''
}
