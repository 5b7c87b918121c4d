/*
 * The API response fields that the web UI uses. See docs/reference/http-api.md for details.
 */

export type Status = 'passing' | 'warning' | 'critical'

/** The API reports maintenance mode as a critical check. The UI shows it as a state of its own. */
export type HealthState = Status | 'maintenance'

/** An entry of `/v1/internal/ui/services`. */
export interface ServiceSummary {
  readonly Name: string
  readonly Tags: readonly string[]
  readonly Nodes: readonly string[]
  readonly ExternalSources: readonly string[]
  readonly InstanceCount: number
  readonly Instances: Readonly<Record<'Healthy' | 'Passing' | 'Warning' | 'Critical' | 'Maintenance', number>>
  readonly ChecksPassing: number
  readonly ChecksWarning: number
  readonly ChecksCritical: number
}

export interface CheckJson {
  readonly Node: string
  readonly CheckID: string
  readonly Name: string
  readonly Status: Status
  readonly Notes: string
  readonly Output: string
  readonly ServiceID: string
  readonly ServiceName: string
  readonly Type: string
  readonly Interval: string
  readonly StatusSince?: string
  readonly Advisory?: true
}

export interface Service {
  readonly ID: string
  readonly Service: string
  readonly Tags: readonly string[] | null
  readonly Address: string
  readonly Port: number
  readonly Ports?: readonly { readonly Name: string; readonly Port: number; readonly Default: boolean }[]
  readonly Priority?: number
  readonly Locality?: { readonly Region: string; readonly Zone: string }
  readonly Meta: Readonly<Record<string, string>> | null
}

export interface Node {
  readonly ID: string
  readonly Node: string
  readonly Address: string
  /** The Consul cluster that it is mirrored from. */
  readonly Origin?: string
  readonly Meta: Readonly<Record<string, string>> | null
}

/** An entry of `/v1/health/service/NAME`. */
export interface InstanceJson {
  readonly Node: Node
  readonly Service: Service
  readonly Checks: readonly CheckJson[]
}

/** An entry of `/v1/internal/ui/nodes`. */
export interface NodeDetailsJson extends Node {
  /** The file and line, if the servers declare the node. */
  readonly DeclaredAt?: string
  readonly Services: readonly Service[]
  readonly Checks: readonly CheckJson[]
}

/** `/v1/agent/service/ID`. `Origin`: `conf/web3.json:4` or `api`. */
export interface AgentService extends Service {
  readonly Origin: string
  readonly OriginAccessor?: string
  readonly ContentHash: string
  readonly TagsFromChecks?: Readonly<Record<string, Pick<CheckJson, 'Status' | 'Output' | 'Type' | 'StatusSince'>>>
}

/** An entry of `/v1/agent/check/history/ID`. */
export interface StatusChangeJson {
  readonly Status: Status
  readonly Since: string
  readonly Output: string
}

/** An entry of `/v1/internal/ui/sessions`. */
export interface SessionJson {
  readonly ID: string
  readonly Name: string
  readonly Node: string
  readonly TTL: string
  readonly Behavior: string
  /** The keys that it has locked. */
  readonly Keys: readonly string[]
}

export interface MemberJson {
  readonly Name: string
  readonly Addr: string
  readonly Port: number
  readonly Tags: Readonly<Record<string, string>>
  /** 1: alive, 2: leaving, 3: left, 4: failed. */
  readonly Status: number
  /** Set if the member counts as alive although it sends no heartbeats. */
  readonly Absence?: { readonly Reason: 'silent' | 'restarting'; readonly Since: string }
}

export interface ConfigDiagnostic {
  readonly Severity: 'error' | 'warning'
  readonly Code: string
  readonly File?: string
  readonly Line?: number
  readonly Column?: number
  readonly Message: string
  readonly Hint?: string
  readonly Other?: string
  /** Present only for the last reload. */
  readonly Since?: string
}

export interface ConfigFile {
  readonly Path: string
  readonly State: 'applied' | 'last-good' | 'refused'
  readonly Services: number
  readonly Checks: number
  readonly Hash: string
  readonly Diagnostics: readonly ConfigDiagnostic[]
}

export interface PendingRestart {
  readonly Key: string
  readonly Running: unknown
  readonly Written: unknown
  readonly Origin: string
  readonly Since?: string
}

export interface Reload {
  readonly Number: number
  readonly Cause: 'start' | 'file' | 'signal' | 'api'
  readonly At: string
  readonly Took: number
  readonly Outcome: 'applied' | 'partly' | 'refused'
  readonly Added: number
  readonly Changed: number
  readonly Removed: number
  readonly Errors: number
  readonly Warnings: number
}

/** `/v1/agent/config`. */
export interface AgentConfigJson {
  readonly Paths: readonly string[]
  readonly Files: readonly ConfigFile[]
  readonly Reloads: readonly Reload[]
  readonly LastReload: {
    readonly Diagnostics: readonly ConfigDiagnostic[]
    readonly NeedsRestart: readonly PendingRestart[]
  }
}

/** The parts of `/v1/agent/self` that the web UI uses. */
export interface AgentSelfJson {
  readonly Config: {
    readonly Datacenter: string
    readonly NodeName: string
    readonly MusterVersion: string
    readonly Server: boolean
  }
  readonly DebugConfig: { readonly DNSDomain: string }
}

/** `/v1/agent/overrides` */
export interface OverrideJson {
  readonly Kind: string
  readonly ID: string
  readonly ServiceID: string
  readonly Service: string
  readonly Origin: string
  readonly Action: string
  readonly Since: string
}

/** `/v1/agent/problems` */
export interface AgentProblem {
  readonly Code: string
  readonly Severity: 'error' | 'warning'
  readonly Subject: string
  readonly Cause: string
  readonly Remedy: string
  readonly Since?: string
  readonly File?: string
  readonly Line?: number
}

export interface AgentGroupJson {
  readonly Code: string
  readonly Message: string
  readonly Nodes: readonly string[]
  readonly Since?: string
  readonly Severity?: 'error' | 'warning'
}

export interface AffectedServiceJson {
  readonly Name: string
  readonly State: 'down' | 'degraded' | 'maintenance'
  readonly Message: string
  readonly Check?: Pick<CheckJson, 'Node' | 'CheckID' | 'Output'> & { readonly Since?: string }
}

/** `/v1/status/fleet` */
export interface FleetJson {
  readonly Summary: Readonly<Record<string, string>>
  readonly Servers: { readonly Unhealthy: readonly { readonly Node: string; readonly Status: string }[] }
  readonly Agents: { readonly Unknown: readonly AgentGroupJson[] }
  readonly Revisions: readonly {
    readonly Revision: string
    readonly Directory: string
    readonly Nodes: readonly string[]
  }[]
  readonly Problems: readonly AgentGroupJson[]
  readonly Services: { readonly Affected: readonly AffectedServiceJson[] }
  readonly Truncated: boolean
  readonly Filtered: boolean
}

/** `/v1/agent/sync` */
export interface SyncStateJson {
  readonly Denied: readonly {
    readonly Kind: 'node' | 'service' | 'check'
    readonly ID: string
    readonly Service: string
    readonly Permission: string
    readonly Reason: string
    readonly Fix: string
  }[]
}
