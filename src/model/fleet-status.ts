// The response of `/v1/status/fleet`. Times are RFC 3339.

export interface UnhealthyServer {
  /** `a server` for a caller that may not read the name. */
  readonly Node: string
  readonly Status: 'failed' | 'restarting' | 'unresponsive' | 'no-leader' | 'store-unwritable' | 'damaged'
  readonly Since?: string | undefined
}

export interface ServersStatus {
  readonly Total: number
  readonly Healthy: number
  /** How many more servers can fail before writes stop; negative if they have stopped. */
  readonly FailureTolerance: number
  readonly Unhealthy: readonly UnhealthyServer[]
}

/** Something that is true of one or more agents. `Since` is the earliest time among them. */
export interface AgentGroup {
  readonly Code: string
  readonly Message: string
  readonly Nodes: readonly string[]
  readonly Since?: string | undefined
}

export interface UnverifiedGroup extends AgentGroup {
  /** Set if the entry is about one service that the caller may read. Otherwise it is about the whole host. */
  readonly Service?: string
}

export interface FleetProblem extends AgentGroup {
  readonly Severity: 'error' | 'warning'
  /** Whether it means that the agents do not run what their files say. */
  readonly AffectsFiles: boolean
}

export interface AgentsStatus {
  readonly Alive: number
  readonly Failed: number
  /** The names of those that were stopped, and are still listed as members. */
  readonly Left: readonly string[]
  /** Those with a current report, and how many of them do not run what their files say. */
  readonly Reporting: number
  readonly Differing: number
  /** Of those that are alive, the most frequent first. */
  readonly Versions: readonly { readonly Version: string; readonly Count: number }[]
  /** The agents whose problems are unknown, by the reason. */
  readonly Unknown: readonly AgentGroup[]
}

/** The agents that run one revision from one config directory. */
export interface RevisionStatus {
  readonly Revision: string
  readonly Directory: string
  readonly Nodes: readonly string[]
}

export interface ServiceStatus {
  readonly Name: string
  readonly State: 'down' | 'degraded' | 'maintenance'
  readonly Instances: number
  readonly Healthy: number
  readonly Maintenance: number
  readonly Message: string
  /** One check that does not pass. For maintenance, `Output` is the reason. */
  readonly Check?:
    | { readonly Node: string; readonly CheckID: string; readonly Output: string; readonly Since?: string | undefined }
    | undefined
}

export interface ServicesStatus {
  readonly Total: number
  readonly Down: number
  readonly Degraded: number
  readonly Maintenance: number
  /** The services that those three count, worst first. */
  readonly Affected: readonly ServiceStatus[]
}

export interface BackupsStatus {
  readonly State: 'scheduled' | 'unscheduled' | 'unknown'
  readonly LastSnapshot?: string | undefined
}

export interface FleetStatus {
  /** `unknown`: nothing is known to be wrong, but the problems of some agents are unknown. */
  readonly State: 'ok' | 'unknown' | 'failing'
  /** By the clock of the server, like all other times. */
  readonly Time: string
  readonly Summary: Readonly<
    Record<'Servers' | 'Agents' | 'Files' | 'Services' | 'Backups', string> & { Revision?: string }
  >
  readonly Servers: ServersStatus
  readonly Agents: AgentsStatus
  readonly Revisions: readonly RevisionStatus[]
  /** What the parameters of the request require, and is not the case. `Nodes` is empty if no node is concerned. */
  readonly Unmet: readonly AgentGroup[]
  /** What a deployment may have broken unnoticed. It does not make the state `failing`. */
  readonly Unverified: readonly UnverifiedGroup[]
  readonly Problems: readonly FleetProblem[]
  readonly Services: ServicesStatus
  readonly Backups: BackupsStatus
  /** Whether a list has reached its limit. */
  readonly Truncated: boolean
  /** Whether the caller lacks the permission to read some nodes or services. */
  readonly Filtered: boolean
}

/**
 * Texts in `Unmet` that `muster deploy` recognizes, because the API gives these cases no code of their own. The servers
 * may run the previous release, so the texts must not change.
 */
export const unmetTexts = {
  notRun: 'has not run yet',
  emptyRevision: 'REVISION is missing, empty or invalid',
  noAgent: (selector: string): string => `no agent matches ${JSON.stringify(selector)}`,
} as const

export const hasNotRun = ({ Message }: AgentGroup): boolean => Message.endsWith(unmetTexts.notRun)

export const isEmptyRevision = ({ Code, Message }: AgentGroup): boolean =>
  Code === 'revision' && Message.includes(unmetTexts.emptyRevision)

export const isUnknownAgent = ({ Code, Message }: AgentGroup, node: string): boolean =>
  Code === 'no-match' && Message.startsWith(unmetTexts.noAgent(node.toLowerCase()))
