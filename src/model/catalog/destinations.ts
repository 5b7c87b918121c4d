// What a program may connect to under a name. `dns` ranks the instances, and `http` reads them with the caller's token.
import type { NodeData } from './node-fields.js'
import type { ServiceData } from './service-fields.js'

/** As much of an instance as decides whether it gets traffic. */
export interface InstanceData {
  readonly node: NodeData
  readonly service: ServiceData
  readonly checks: readonly { readonly id: string; readonly status: string }[]
}

/** Which unhealthy instances a prepared query returns besides the healthy ones. */
export const criticalRequests = ['none', 'last-resort', 'all'] as const

export interface QueryInstances {
  readonly instances: readonly InstanceData[]
  readonly critical: readonly InstanceData[]
  readonly datacenter: string
  /** Whether the nearest comes first. */
  readonly isOrdered: boolean
}

export interface InstanceReads {
  /** Healthy or not. The datacenter is '' for the local one. */
  ofService(service: string, datacenter: string): Promise<readonly InstanceData[]>
  /** Undefined if there is no such query. */
  ofQuery(query: string, critical: (typeof criticalRequests)[number]): Promise<QueryInstances | undefined>
}

export interface Destination {
  readonly ID: string
  readonly Node: string
  readonly Address: string
  readonly Port: number
  readonly Weight: number
  /** The lowest rank gets the traffic, and the others are for failover. */
  readonly Rank: number
}
