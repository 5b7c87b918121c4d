import type { Coordinate } from '../../model/catalog/coordinate.js'

/** The network coordinates of one datacenter's servers. */
export interface DatacenterCoordinates {
  readonly datacenter: string
  readonly servers: readonly { readonly node: string; readonly coordinate: Coordinate }[]
}

/** The network coordinates that an agent knows without reading the catalog. */
export interface ServerCoordinates {
  /** This agent's LAN coordinate. Undefined if coordinates are disabled. */
  readonly local: Coordinate | undefined
  /** Returns the servers of all datacenters, nearest datacenter first. */
  ofDatacenters(): readonly DatacenterCoordinates[]
}
