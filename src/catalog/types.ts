import type { Revision } from '../store/index.js'
import type { StoredCheck } from '../model/catalog/check-fields.js'
import type { NodeData } from '../model/catalog/node-fields.js'
import type { ServiceData } from '../model/catalog/service-fields.js'

export type { CheckData } from '../model/catalog/check-fields.js'
export type { NodeAddresses, NodeData } from '../model/catalog/node-fields.js'
export type { ServiceAddresses, ServiceData, Weights } from '../model/catalog/service-fields.js'

/** Consul's CreateIndex and ModifyIndex. */
export interface Revisions {
  readonly created: Revision
  readonly modified: Revision
}

export interface Node extends NodeData, Revisions {}
export interface Service extends ServiceData, Revisions {}
export interface Check extends StoredCheck, Revisions {}

/** A consistent read of one node and its entries. `node` is undefined if it is unknown. */
export interface NodeContents {
  readonly node: Node | undefined
  readonly services: readonly Service[]
  readonly checks: readonly Check[]
  /** Whether ACLs filtered out any entries. */
  readonly leftOut?: boolean | undefined
}

/** A service instance with its node and with both its service and node checks. */
export interface Instance {
  readonly node: Node
  readonly service: Service
  readonly checks: readonly Check[]
}
