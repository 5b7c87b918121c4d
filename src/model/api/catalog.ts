// The responses of `/v1/catalog/*`, `/v1/health/*`, `/v1/coordinate/*`, `/v1/declared/*` and `/v1/internal/ui/*`.
import type { StringMap, Indexes } from './common.js'

export interface LocalityJson {
  readonly Region: string
  readonly Zone: string
}

/** The fields of a node that every response has. */
export interface NodeHeadJson {
  readonly ID: string
  readonly Node: string
  readonly Address: string
  readonly TaggedAddresses: StringMap | null
  readonly Meta: StringMap | null
  readonly Locality?: LocalityJson
  /** The Consul cluster that the node is mirrored from. */
  readonly Origin?: string
}

export interface NodeJson extends NodeHeadJson, Indexes {
  readonly Datacenter: string
}

/** The fields that a service has both in the catalog and on its agent. */
export interface ServiceJson {
  readonly ID: string
  readonly Service: string
  /** Null instead of an empty list in the results of prepared queries and transactions. */
  readonly Tags: readonly string[] | null
  readonly Address: string
  readonly TaggedAddresses?: Readonly<Record<string, { readonly Address: string; readonly Port: number }>>
  readonly Meta: StringMap | null
  readonly Port: number
  readonly Ports?: readonly { readonly Name: string; readonly Port: number; readonly Default: boolean }[]
  readonly Priority?: number
  readonly Locality?: LocalityJson
  readonly Weights: { readonly Passing: number; readonly Warning: number }
  readonly EnableTagOverride: boolean
}

export interface CatalogServiceJson extends ServiceJson, Indexes {
  readonly Proxy: object
  readonly Connect: object
}

export interface CheckJson extends Indexes {
  readonly Node: string
  readonly CheckID: string
  readonly Name: string
  readonly Status: string
  readonly Notes: string
  readonly Output: string
  readonly ServiceID: string
  readonly ServiceName: string
  readonly ServiceTags: readonly string[] | null
  readonly Type: string
  readonly Interval: string
  readonly Timeout: string
  /** Time of the last status change. Omitted if unknown, and by Consul. */
  readonly StatusSince?: string
  readonly ExposedPort: number
  readonly Definition: object
  /** Only an agent has such a check, and it does not count towards health. */
  readonly Advisory?: true
  /** A file has added the check, which counts from its first result. Only its agent has it until then. */
  readonly Withheld?: true
}

/** An entry of `/v1/health/service/NAME`. */
export interface InstanceJson {
  readonly Node: NodeHeadJson
  readonly Service: CatalogServiceJson
  readonly Checks: readonly CheckJson[]
}

/** `/v1/catalog/node-services/NODE` */
export interface NodeServicesJson {
  readonly Services: readonly CatalogServiceJson[] | null
}

/** An entry of `/v1/internal/ui/nodes`. */
export interface NodeDetailsJson extends NodeHeadJson {
  /** The file and line, if the servers declare the node. */
  readonly DeclaredAt?: string
  readonly Services: readonly CatalogServiceJson[]
  readonly Checks: readonly CheckJson[]
}

/** An entry of `/v1/internal/ui/services`. */
export interface ServiceSummaryJson {
  readonly Name: string
  readonly Datacenter: string
  readonly Tags: readonly string[]
  readonly Nodes: readonly string[]
  readonly ExternalSources: readonly string[]
  readonly InstanceCount: number
  readonly Instances: Readonly<Record<'Healthy' | 'Passing' | 'Warning' | 'Critical' | 'Maintenance', number>>
  readonly ChecksPassing: number
  readonly ChecksWarning: number
  readonly ChecksCritical: number
}

/** `/v1/internal/ui/counts` */
export interface CountsJson {
  readonly Nodes: number
  readonly Checks: number
}

export interface NodeCoordinateJson {
  readonly Node: string
  readonly Segment: string
  readonly Coord: {
    readonly Vec: readonly number[]
    readonly Error: number
    readonly Adjustment: number
    readonly Height: number
  }
}

/** An entry of `/v1/coordinate/datacenters`. */
export interface DatacenterCoordinatesJson {
  readonly Datacenter: string
  readonly AreaID: string
  readonly Coordinates: readonly NodeCoordinateJson[]
}

/** `/v1/declared/TYPE` */
export interface DeclaredListJson {
  readonly Objects: readonly { readonly ID: string; readonly Name: string; readonly Origin: string }[]
  readonly More: boolean
}
