// The responses of `/v1/agent/*`, apart from those about DNS and the configuration.
import type { CheckJson, ServiceJson } from './catalog.js'
import type { StringMap } from './common.js'
import type { RestartJson } from './config.js'

/** `/v1/agent/self`. Consul lacks the optional fields of `Config`. */
export interface AgentSelfJson {
  readonly Config: {
    readonly Datacenter: string
    readonly PrimaryDatacenter: string
    readonly NodeName: string
    readonly NodeID: string
    readonly Server: boolean
    readonly Version: string
    readonly MusterVersion?: string
    /** In nanoseconds. Patroni reads this for the shortest TTL that it may request. */
    readonly SessionTTLMin?: number
    readonly NeedsRestart?: readonly RestartJson[]
    readonly ConfigPaths?: readonly string[]
    readonly WorkingDirectory?: string
    readonly HasClusterPort?: boolean
    readonly Insecure?: string
  }
  readonly DebugConfig?: DebugConfigJson
  readonly Member: MemberJson | null
  readonly Stats: Readonly<Record<string, StringMap>>
}

/** Only the settings that muster's own clients read. Consul gives no guarantee for any of them. */
export interface DebugConfigJson {
  readonly ACLsEnabled?: boolean
  readonly DNSAddrs?: readonly string[]
  readonly DNSDomain?: string
  readonly DNSOnlyPassing?: boolean
}

export interface MemberJson {
  readonly Name: string
  readonly Addr: string
  readonly Port: number
  readonly Tags: StringMap
  /** 1: alive, 2: leaving, 3: left, 4: failed. */
  readonly Status: number
  readonly ProtocolCur: number
  /**
   * Set if the member's status is unknown: the time of last contact, or '' if there was none since the agent started.
   */
  readonly UnheardSince?: string
  /** Set if the member counts as alive although it sends no heartbeats. */
  readonly Absence?: { readonly Reason: 'silent' | 'restarting'; readonly Since: string }
}

export type TagCheckJson = Pick<CheckJson, 'Name' | 'Notes' | 'Type' | 'Status' | 'Output' | 'StatusSince'>

/** An entry of `/v1/agent/services`. */
export interface AgentServiceJson extends ServiceJson {
  readonly Tags: readonly string[]
  readonly TagsFromChecks?: Readonly<Record<string, TagCheckJson>>
  readonly SocketPath: string
  readonly Datacenter: string
  /** `conf/web3.json:4` or `api`. */
  readonly Origin: string
  /** Only in `/v1/agent/service/ID`, like `ContentHash`. */
  readonly OriginAccessor?: string
  readonly ContentHash?: string
}

/** For a reader that also works with Consul, which lacks `Origin`. */
export type AnyAgentServiceJson = Omit<AgentServiceJson, 'Origin'> & { readonly Origin?: string }

/** An entry of `/v1/agent/check/history/ID`. */
export interface StatusChangeJson {
  readonly Status: string
  readonly Since: string
  readonly Output: string
}

/** An entry of `/v1/declared/problems`. */
export interface ProblemJson {
  readonly Code: string
  readonly Subject: string
  readonly Cause: string
  readonly Remedy: string
}

/** An entry of `/v1/agent/problems`. */
export interface AgentProblemJson extends ProblemJson {
  readonly Severity: 'error' | 'warning'
  readonly Since?: string
  readonly File?: string
  readonly Line?: number
}

export interface SyncDenialJson {
  readonly Kind: 'node' | 'service' | 'check'
  readonly ID: string
  readonly Service: string
  readonly Origin: string
  readonly Permission: string
  readonly Reason: string
  readonly Fix: string
}

/** `/v1/agent/sync` */
export interface SyncStateJson {
  readonly NodeAddress: string
  readonly Denied: readonly SyncDenialJson[]
}

/** An entry of `/v1/agent/overrides`. */
export interface OverrideJson {
  readonly Kind: 'service' | 'check'
  readonly ID: string
  readonly ServiceID: string
  readonly Service: string
  readonly Origin: string
  readonly Action: 'deregistered' | 'replaced'
  readonly Since: string
}

/** An entry of `/v1/agent/sources`. */
export interface SourceJson {
  readonly Name: string
  readonly Endpoint: string
  readonly Reachable: boolean
  readonly Error?: string
  readonly UnreachableSince?: string
  readonly Services: number
  readonly Diagnostics: readonly {
    readonly Origin: string
    readonly Severity: string
    readonly Code: string
    readonly Text: string
  }[]
}

/** `/v1/agent/export` */
export interface ExportJson {
  readonly Text: string
  readonly Variables: readonly string[]
  readonly Skipped: readonly string[]
  readonly Warnings: readonly string[]
}

/** An entry of `/v1/agent/templates`. */
export interface TemplateJson {
  readonly Destination: string
  readonly Source: string
  readonly Origin: string
  readonly State: 'loading' | 'waiting' | 'ok' | 'failed'
  readonly LastRender: string | null
  readonly LastWrite: string | null
  readonly LastError: { readonly At: string; readonly Message: string } | null
  readonly WaitingFor: readonly string[]
  readonly FilteredByACLs: readonly string[]
  readonly CommandPending: boolean
  readonly LastCommand: { readonly At: string; readonly Error: string; readonly Output: string } | null
  readonly Redacted: boolean
}
