import type { DnsLookupJson } from '../model/api/dns.js'
import type { InitPlan } from '../model/cluster-init.js'
import type { JoinTokenIssuer } from '../model/acl/enrollment.js'
import type { Destination, InstanceReads } from '../model/catalog/destinations.js'
import type { Caller } from '../model/acl/access.js'
import type { Problem } from '../lib/problem.js'
import type { AgentApi } from '../agent/index.js'
import type {
  CatalogReads,
  CatalogWrites,
  Instance,
  Node,
  RegistrationReads,
  RemoteDatacenters,
} from '../catalog/index.js'
import type { TokenPermissions, PermissionWatch } from '../acl/store/index.js'
import type {
  EventLog,
  CollectedDenials,
  KeyringOperator,
  Membership,
  ServerCoordinates,
  ReadinessSource,
} from '../cluster/index.js'
import type { Clock } from '../lib/async/clock.js'
import type { CheckStatus } from '../model/catalog/health.js'
import type { LookupSubject, PlannedChange } from '../model/catalog/declared.js'
import type { Declared, DeclaredTemplate, Diagnostic, Settings } from '../config/index.js'
import type { TemplatePreview, TemplateStatus } from '../model/consumers/templates.js'
import type { Logins } from '../acl/auth/index.js'
import type { InternalResponse, InternalRequest } from '../cluster/rpc/index.js'
import type { Logger, LogHub, Metrics } from '../lib/telemetry/index.js'
import type { WebUi } from './web-ui.js'
import type { Callers } from './access/caller.js'
import type { Revocations } from './access/revocations.js'
import type { Forwarding } from './middleware/forwarding.js'
import type { FilterWork } from './reads/item-filter.js'
import type { HttpReads } from './reads/reads.js'
import type { QueueMemory } from './response/work-queue.js'
import type { UnreadResponses } from './response/unread-responses.js'
import type { FragmentsFor } from './reads/fragments-for.js'
import type { ChangeReader } from '../changes/index.js'
import type { RecordChange } from '../model/changes.js'
import type { FleetFacts } from '../fleet/index.js'

export interface AclEndpointDeps {
  readonly permissions: TokenPermissions
  readonly logins: Logins
  /** Returns recent denials from the agents of the datacenter, for one accessor or for all. */
  readonly collectDenials: (accessor: string | undefined) => Promise<CollectedDenials>
  /** The default and down policies, for reporting only. */
  readonly defaultPolicy: string
  readonly downPolicy: string
}

/** Queries this agent's DNS server in process. `type` is `A`, `AAAA`, `SRV`, `TXT` or `ANY`. */
type DnsLookup = (name: string, type: string) => Promise<DnsLookupJson>

/** What DNS answers for a name, and from which entries; `NameTrace` in dns/trace.ts describes the fields. */
export interface DnsTrace extends Readonly<
  Record<'name' | 'kind' | 'subject' | 'tag' | 'port' | 'datacenter', string>
> {
  readonly types: readonly string[]
  readonly failure: 'token' | 'no-data' | 'recursors' | undefined
  readonly instances: readonly {
    readonly instance: Instance
    readonly types: readonly string[]
    readonly isLastResort: boolean
    readonly nearer?: string
    readonly hasZeroWeight?: true
    readonly endpoint?: { readonly address: string; readonly port: number; readonly weight: number } | undefined
  }[]
  readonly serveCritical: true | string | undefined
  readonly isWeighted: boolean
  readonly node: Node | undefined
  readonly age: number
}

/** The agent's templates. */
export interface TemplateReports {
  statuses(): readonly TemplateStatus[]
  /** Validates templates, and renders those that differ from the running ones without writing them. */
  plan(
    declared: ReadonlyMap<string, DeclaredTemplate>,
  ): Promise<{ readonly previews: readonly TemplatePreview[]; readonly diagnostics: readonly Diagnostic[] }>
}

/** What a server declares for the datacenter. Results contain only what the caller may read. */
export interface DeclarationReports {
  /** Waits until the last reload has been written to the catalog, and reports what has not. */
  settle(caller: Caller): Promise<readonly Diagnostic[]>
  problemsBehind(subject: LookupSubject, caller: Caller): readonly Problem[]
  /** The changes that a comparison of config files misses, and the problems that a reload would report. */
  plan(
    load: { readonly declared: Declared; readonly settings: Settings },
    caller: Caller,
  ): Promise<{ readonly changes: readonly PlannedChange[]; readonly diagnostics: readonly Diagnostic[] }>
}

/** A server's own change log, and the way to those of the other servers. */
export interface ChangeLogs extends Pick<ChangeReader, 'read'> {
  readonly record: RecordChange
  otherServers(): readonly {
    readonly name: string
    readonly isDown: boolean
    readonly request: RouteDeps['dispatch']
  }[]
}

/** Collects the problem reports of all servers, and with `withClients` also those of their client agents. */
export type FleetSource = (withClients: boolean) => Promise<Pick<FleetFacts, 'responses' | 'voters'>>

/** The agent's side of `muster init`. Both reject with INIT_REJECTED if it cannot become the first server. */
export interface ClusterInitSteps {
  plan(bind: string): Promise<InitPlan>
  apply(): Promise<InitPlan>
}

/** Dependencies of endpoints that only read the catalog, which may be a view. */
export interface ReadDeps extends Pick<RouteDeps, 'settings' | 'reads' | 'filterWork' | 'fragmentsFor'> {
  readonly catalog: RegistrationReads
}

/** What the rest of the agent provides to the route handlers. */
export interface AgentFacilities {
  readonly agent: AgentApi
  readonly catalog: CatalogReads & CatalogWrites
  readonly membership: Membership
  /** Undefined if ACLs are disabled. */
  readonly acl?: AclEndpointDeps | undefined
  /** Undefined if coordinates are not measured. */
  readonly coordinates?: ServerCoordinates | undefined
  /** Failover targets for prepared queries; undefined if there are no other datacenters. */
  readonly datacenters?: RemoteDatacenters | undefined
  /** Operates on the keyrings of all agents; undefined if RPCs are plaintext or keyring requests are forwarded. */
  readonly keyrings?: KeyringOperator | undefined
  readonly logs: LogHub
  readonly metrics: Metrics
  readonly clock: Clock
  /** In [0, 1). */
  readonly random: () => number
  /** Undefined if DNS is disabled. */
  readonly lookupDns?: DnsLookup | undefined
  /** Looks up a name in this agent's DNS server, even if that does not listen. */
  readonly traceDns?: ((name: string) => Promise<DnsTrace>) | undefined
  readonly destinationsOf?: ((name: string, reads: InstanceReads) => Promise<readonly Destination[]>) | undefined
  /** Does what SIGTERM does, or for a restart what SIGUSR2 does. Resolves with why no server was notified, if so. */
  readonly stopAgent: (isRestart: boolean) => Promise<string | undefined>
  /** The LAN cluster port that the agent has bound. 0 if it has none, for example because another process holds it. */
  readonly clusterPort?: number | undefined

  /** Enrolls the agent with a join token, and resolves with whether it will restart. */
  readonly enroll: (token: string, addresses: readonly string[]) => Promise<boolean>
  /** Undefined on a client agent. */
  readonly init?: ClusterInitSteps | undefined
  /** Undefined on a client agent. */
  readonly joinTokens?: JoinTokenIssuer | undefined
  /** Undefined on a client agent. */
  readonly changeLog?: ChangeLogs | undefined
  /** Absent on a client agent. */
  readonly fleet?: FleetSource | undefined
  readonly templates?: TemplateReports | undefined
  /** Undefined on a client agent. */
  readonly declarations?: DeclarationReports | undefined
  /** Undefined on a client agent. `reportTtl` rejects with 503 unless this server runs the check. */
  readonly externalChecks?:
    | { reportTtl(node: string, id: string, status: CheckStatus, output: string): Promise<void> }
    | undefined
  readonly problems?: { of(caller: Caller): readonly Problem[] } | undefined
  /** Undefined if the web UI is disabled. */
  readonly webUi?: WebUi | undefined
}

/** Dependencies of the route handlers. Call `settings` on each use, since a reload may change them. */
export interface RouteDeps extends AgentFacilities {
  readonly settings: () => Settings
  readonly callers: Callers
  readonly permissions: PermissionWatch
  readonly revocations: Revocations
  readonly events: EventLog
  readonly log: Logger
  readonly reads: HttpReads
  readonly filterWork: FilterWork
  readonly queueMemory: QueueMemory
  readonly fragmentsFor: FragmentsFor
  /** Milliseconds since this server last had contact with a leader; 0 while it has one. */
  readonly lastContact: () => number
  /** Reports whether writes would succeed and whether member statuses are reliable. */
  readonly readiness: ReadinessSource
  readonly forwarding: Forwarding
  readonly unread: UnreadResponses
  /** Handles an in-process request with the same routes and rules as any other. Rejects when `signal` is aborted. */
  readonly dispatch: (request: InternalRequest, signal: AbortSignal) => Promise<InternalResponse>
  /** The `-http-addr` for commands on this machine; undefined if the API does not listen. */
  readonly localAddress: () => string | undefined
  /** Aborted when the server closes, to end all waits. */
  readonly closing: AbortSignal
  /** Resolves once the server accepts no more connections. A request in progress can still respond. */
  readonly portsClosed: Promise<void>
}
