import { FieldTable, type FieldsOf } from './field-table.js'
import { localityDescription, type Locality } from './locality.js'
import type { NamedPort } from './ports.js'

export const defaultPriority = 1

/**
 * The fields that Consul 1.10 lacks. Each is omitted unless it is set, and older agents ignore them. A new field goes
 * here: config files, requests, responses, filters, the content hash and the store all follow this description.
 */
export interface ServiceOptions {
  readonly ports?: readonly NamedPort[]
  readonly locality?: Locality
  /** Lower wins. */
  readonly priority?: number
}

const options: FieldsOf<ServiceOptions> = {
  ports: { api: 'Ports', shape: { structs: { name: 'string', port: 'number', default: 'boolean' } }, omitIf: [] },
  locality: localityDescription,
  priority: { api: 'Priority', shape: 'number', omitIf: defaultPriority },
}

export const optionFields = new FieldTable<ServiceOptions>(options)

/** Addresses by network name (`lan`, `wan`, `lan_ipv4`, ...). */
export type ServiceAddresses = Readonly<Record<string, { readonly address: string; readonly port: number }>>

export interface Weights {
  readonly passing: number
  readonly warning: number
}

/**
 * Service mesh fields. muster has no mesh, so they are stored and returned as given (CamelCase keys) and have no
 * effect.
 */
interface MeshData {
  readonly proxy?: Readonly<Record<string, unknown>>
  readonly connect?: Readonly<Record<string, unknown>>
}

/** A service instance without its revisions. An empty `address` means the node's address. */
export interface ServiceData extends ServiceOptions {
  readonly node: string
  readonly id: string
  readonly name: string
  readonly kind: string
  readonly tags: readonly string[]
  readonly address: string
  readonly taggedAddresses: ServiceAddresses | null
  readonly meta: Readonly<Record<string, string>> | null
  readonly port: number
  readonly socketPath: string
  readonly weights: Weights
  readonly enableTagOverride: boolean
  readonly mesh?: MeshData
}

const withoutNode: FieldsOf<Omit<ServiceData, 'node'>> = {
  id: { api: 'ID', shape: 'string', default: '', alwaysStored: true },
  name: { api: 'Service', shape: 'string', default: '', alwaysStored: true },
  kind: { api: 'Kind', shape: 'string', default: '' },
  tags: { api: 'Tags', shape: 'strings', default: [] },
  address: { api: 'Address', shape: 'string', default: '' },
  taggedAddresses: {
    api: 'TaggedAddresses',
    shape: { map: { struct: { address: 'string', port: 'number' } } },
    default: null,
  },
  meta: { api: 'Meta', shape: { map: 'string' }, default: null, alwaysStored: true },
  port: { api: 'Port', shape: 'number', default: 0, alwaysStored: true },
  socketPath: { api: 'SocketPath', shape: 'string', default: '' },
  weights: {
    api: 'Weights',
    shape: { struct: { passing: 'number', warning: 'number' } },
    default: { passing: 1, warning: 1 },
  },
  enableTagOverride: { api: 'EnableTagOverride', shape: 'boolean', default: false },
  // The HTTP API has `Proxy` and `Connect` instead.
  mesh: { shape: { struct: { proxy: 'object', connect: 'object' } } },
  ...options,
}

export const serviceFields = new FieldTable<ServiceData>({
  node: { shape: 'string', default: '', alwaysStored: true },
  ...withoutNode,
})

/** The fields of a service that is not on a node yet. */
export const definitionFields = new FieldTable<Omit<ServiceData, 'node'>>(withoutNode)

/** Returns a service without a node. Omitted fields get their defaults. */
export const serviceWithDefaults = (fields: Partial<ServiceData>): Omit<ServiceData, 'node'> =>
  definitionFields.read(fields)
