import type { Revision } from '../store/index.js'
import type { Locality } from './model/locality.js'
import type { ServiceOptions } from './model/service-options.js'

/** Addresses of a node or service by network name (`lan`, `wan`, `lan_ipv4`, ...). */
export type NodeAddresses = Readonly<Record<string, string>>
export type ServiceAddresses = Readonly<Record<string, { readonly address: string; readonly port: number }>>
export interface Weights {
  readonly passing: number
  readonly warning: number
}

/** Consul's CreateIndex and ModifyIndex. */
export interface Revisions {
  readonly created: Revision
  readonly modified: Revision
}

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

/**
 * Service mesh fields. muster has no mesh, so they are stored and returned as given (CamelCase keys) and have no
 * effect.
 */
export interface MeshData {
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

/**
 * A check without its revisions. An empty `serviceId` makes it a node check. `status` is passing, warning or critical
 * for agent checks, but external registrations may use any string. `definition` is stored and returned as given
 * (CamelCase keys), or `{}`. `interval` and `timeout` are as registered (`10s`), if set. `since` is the last status
 * change in Unix milliseconds; it is missing if the writer gave none and in records from older versions.
 */
export interface CheckData {
  readonly node: string
  readonly id: string
  readonly name: string
  readonly status: string
  readonly notes: string
  readonly output: string
  readonly serviceId: string
  readonly type: string
  readonly definition: Readonly<Record<string, unknown>>
  readonly interval?: string
  readonly timeout?: string
  readonly since?: number
}

export interface Node extends NodeData, Revisions {}
export interface Service extends ServiceData, Revisions {}
/** As in Consul, the service name and tags are those at the time of the check's last write. */
export interface Check extends CheckData, Revisions {
  readonly serviceName: string
  readonly serviceTags: readonly string[]
}

/** A consistent read of one node and its entries. `node` is undefined if it is unknown. */
export interface NodeContents {
  readonly node: Node | undefined
  readonly services: readonly Service[]
  readonly checks: readonly Check[]
  /** Whether ACLs filtered out any entries. */
  readonly leftOut?: boolean
}

/** A service instance with its node and with both its service and node checks. */
export interface Instance {
  readonly node: Node
  readonly service: Service
  readonly checks: readonly Check[]
}
