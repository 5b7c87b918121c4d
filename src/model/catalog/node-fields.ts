import { FieldTable } from './field-table.js'
import { localityDescription, type Locality } from './locality.js'

/** Addresses by network name (`lan`, `wan`, `lan_ipv4`, ...). */
export type NodeAddresses = Readonly<Record<string, string>>

/**
 * A node without its revisions. `null` maps are distinct from empty ones: an external node registered without them
 * returns `null`. `id` is a UUID, or '' for an external node without one.
 */
export interface NodeData {
  readonly node: string
  readonly id: string
  readonly address: string
  readonly taggedAddresses: NodeAddresses | null
  readonly meta: Readonly<Record<string, string>> | null
  readonly locality?: Locality
  /** Address of the Consul cluster that this node and its entries are mirrored from, if any. */
  readonly origin?: string
}

export const nodeFields = new FieldTable<NodeData>({
  node: { api: 'Node', shape: 'string', default: '', alwaysStored: true },
  id: { api: 'ID', shape: 'string', default: '', alwaysStored: true },
  address: { api: 'Address', shape: 'string', default: '', alwaysStored: true },
  taggedAddresses: { api: 'TaggedAddresses', shape: { map: 'string' }, default: null, alwaysStored: true },
  meta: { api: 'Meta', shape: { map: 'string' }, default: null, alwaysStored: true },
  locality: localityDescription,
  origin: { shape: 'string' },
})
