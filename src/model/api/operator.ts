// The responses of `/v1/operator/*`.
import type { Indexes } from './common.js'

/** Durations are Go duration strings. */
export interface AutopilotConfigurationJson extends Indexes {
  readonly CleanupDeadServers: boolean
  readonly LastContactThreshold: string
  readonly MaxTrailingLogs: number
  readonly MinQuorum: number
  readonly ServerStabilizationTime: string
  readonly RedundancyZoneTag: string
  readonly DisableUpgradeMigration: boolean
  readonly UpgradeVersionTag: string
}

interface ServerJson {
  readonly ID: string
  readonly Name: string
  readonly Address: string
  readonly Version: string
  readonly LastContact: string
  readonly LastTerm: number
  readonly LastIndex: number
  readonly Healthy: boolean
  readonly StableSince: string
}

export interface ServerHealthJson extends ServerJson {
  readonly SerfStatus: string
  readonly Leader: boolean
  readonly Voter: boolean
}

export interface AutopilotHealthJson {
  readonly Healthy: boolean
  readonly FailureTolerance: number
  readonly Servers: readonly ServerHealthJson[]
}

export interface ServerStateJson extends ServerJson {
  readonly NodeStatus: string
  readonly Status: string
  readonly NodeType: string
}

export interface AutopilotStateJson {
  readonly Healthy: boolean
  readonly FailureTolerance: number
  readonly OptimisticFailureTolerance: number
  readonly Servers: Readonly<Record<string, ServerStateJson>>
  readonly Leader: string
  readonly Voters: readonly string[]
}

export interface RaftServerJson {
  readonly ID: string
  readonly Node: string
  readonly Address: string
  readonly Leader: boolean
  readonly ProtocolVersion: string
  readonly Voter: boolean
  /** Consul 1.10 lacks it. */
  readonly LastIndex?: number
}

export interface RaftConfigurationJson {
  readonly Servers: readonly RaftServerJson[]
  readonly Index: number
}

export interface KeyringPoolJson {
  readonly WAN: boolean
  readonly Datacenter: string
  readonly Segment: string
  readonly Keys: Readonly<Record<string, number>>
  readonly PrimaryKeys: Readonly<Record<string, number>> | null
  readonly NumNodes: number
}

/** `DELETE /v1/operator/machine/NODE` */
export interface MachineRemovalJson {
  readonly Node: string
  readonly Server: boolean
  readonly RenamedTo?: string
  readonly DeletedTokens: readonly string[]
  readonly RemainingTokens: readonly string[]
}

/** One datacenter in `/v1/operator/usage`. */
export interface UsageJson {
  readonly Nodes: number
  readonly Services: number
  readonly ServiceInstances: number
  readonly ConnectServiceInstances: Readonly<Record<string, number>>
  readonly BillableServiceInstances: number
}

export interface MirrorStateJson {
  readonly ClusterID: string
  readonly Export: boolean
  readonly Excluded: readonly string[]
}

export interface ImportRecordJson {
  readonly Sources: readonly { readonly IDs: readonly string[]; readonly Objects: string }[]
  readonly ModifyIndex: number
}
