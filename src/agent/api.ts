import type { CountedReads } from '../lib/data/counted-map.js'
import type { AbortSignalLike } from '../lib/async/light-signal.js'
import type { CheckStatus } from '../model/catalog/health.js'
import type {
  CheckDefinition,
  ConfigLoad,
  ConfigPlan,
  Declared,
  DeclaredChange,
  Diagnostic,
  LoadedFile,
  NeedsRestart,
  Origin,
  ServiceDefinition,
  Settings,
} from '../config/index.js'
import type { EntryOrigin, SourceStatus } from './sources/source.js'
import type { WithFirstSeen } from './sources/files/first-seen.js'
import type { Cause } from '../model/changes.js'
import type { Problem } from '../lib/problem.js'

/** A local service. `contentHash` is the hash for `/v1/agent/service/:id?hash=`. */
export interface LocalService {
  readonly definition: ServiceDefinition
  readonly origin: EntryOrigin
  readonly contentHash: string
  /** The last result of each check in `tags_from_checks` that has run, by tag. */
  readonly tagStatuses: ReadonlyMap<string, TagStatus>
}

export interface TagStatus {
  readonly status: CheckStatus
  readonly output: string
  /** Time of the last status change, in Unix milliseconds. */
  readonly since: number
}

export interface DeregisterOptions {
  /** Whether maintenance mode waits an hour for the Node.js client to register the service again. */
  readonly retainsMaintenance?: boolean
}

/** A local check. Maintenance markers are checks of type `maintenance` without a definition. */
export interface LocalCheck {
  readonly id: string
  readonly name: string
  readonly status: CheckStatus
  readonly notes: string
  readonly output: string
  readonly serviceId: string
  readonly serviceName: string
  readonly serviceTags: readonly string[]
  /** ttl, http, ..., `maintenance`. */
  readonly type: string
  readonly definition: CheckDefinition | undefined
  readonly origin: EntryOrigin
  /**
   * Time of the last status change, in Unix milliseconds. Undefined if it was persisted by a version that did not
   * record it.
   */
  readonly since?: number
}

export const isAdvisory = ({ definition }: Pick<LocalCheck, 'definition'>): boolean => definition?.advisory === true

/** Whether a check runs although nothing declares it under its ID. Only a record of the API can cause that. */
export const isRetained = ({ origin }: Pick<LocalCheck, 'origin'>): boolean =>
  (origin.inheritedFrom ?? origin.originalId) !== undefined

/** A status transition: its time in Unix milliseconds and the first line of the output. */
export interface StatusChange {
  readonly status: CheckStatus
  readonly at: number
  readonly output: string
}

/** Read access to the local state, which is authoritative for this node's services and checks. */
export interface LocalReads {
  services(): CountedReads<string, LocalService>
  checks(): CountedReads<string, LocalCheck>
  checksOfService(serviceId: string): readonly LocalCheck[]
  /**
   * Resolves to true when the service is removed or its content hash differs from `hash`, and to false after `ms` or on
   * abort.
   */
  waitForService(id: string, hash: string, ms: number, signal?: AbortSignalLike): Promise<boolean>
}

/** The services and checks as they decide about traffic. See `HealthState`. */
export interface HealthReads {
  services(): ReadonlyMap<string, LocalService>
  checks(): Pick<ReadonlyMap<string, LocalCheck>, 'get' | 'has'> & { values(): Iterable<LocalCheck> }
  checksOfService(serviceId: string): readonly LocalCheck[]
}

export interface ReloadReport {
  /** Sequence number. The initial load is 1. */
  readonly number: number
  readonly cause: 'start' | 'file' | 'signal' | 'api'
  /** Time in Unix milliseconds. `took` is the duration. */
  readonly at: number
  readonly took: number
  /**
   * `applied`: everything was applied. `partly`: some files fell back to their last valid version. `refused`: the agent
   * settings were invalid and none of them were applied.
   */
  readonly outcome: 'applied' | 'partly' | 'refused'
  readonly changes: readonly DeclaredChange[]
  /** Dotted keys of agent settings that took effect. */
  readonly settings: readonly string[]
  readonly needsRestart: readonly WithFirstSeen<NeedsRestart>[]
  readonly diagnostics: readonly WithFirstSeen<Diagnostic>[]
  readonly files: readonly LoadedFile[]
  /** Deleted files and changed HCL files whose entries are removed in a few seconds, unless they reappear. */
  readonly removalsWait: readonly string[]
  /** No file has changed: the reload only applies removals that had to wait. */
  readonly isDelayed?: boolean
  /** Only in the result of a requested reload: changes to services or checks have not reached the catalog. */
  readonly isUnsynced?: true
}

/** The outcome and change counts of a past reload. */
export interface ReloadSummary extends Pick<ReloadReport, 'number' | 'cause' | 'at' | 'took' | 'outcome' | 'settings'> {
  readonly added: number
  readonly changed: number
  readonly removed: number
  readonly errors: number
  readonly warnings: number
}

/** What a reload applied that a file change had started. */
export type AutomaticReload = Pick<ReloadReport, 'number' | 'at' | 'changes' | 'settings'>

/** The result of a dry-run reload. */
export interface PlanReport extends ConfigPlan {
  readonly files: readonly LoadedFile[]
}

/** An entry of this node whose last change the servers denied, so the catalog lacks it or has an older state. */
export interface SyncDenial {
  readonly kind: 'node' | 'service' | 'check'
  readonly id: string
  /** The service's name; '' for the node, its checks, and removed entries. */
  readonly service: string
  /** Undefined for the node and for removed entries. */
  readonly origin: EntryOrigin | undefined
  /** What the sync requires, such as `service:write on "web"`. */
  readonly permission: string
  readonly reason: string
  /** A shell command. */
  readonly fix: string
  /** The settings whose tokens must be replaced. */
  readonly tokenKeys: readonly string[]
}

/** An alias check that cannot read its target. */
export interface AliasFailure extends Pick<Problem, 'cause' | 'remedy' | 'tokenKeys'> {
  readonly checkId: string
}

/** A service or check of a config file that a client has deregistered, or replaced with a different one. */
export interface Override {
  readonly kind: 'service' | 'check'
  readonly id: string
  /** The ID and the declared name of the service; '' for a check of the node. */
  readonly serviceId: string
  readonly service: string
  readonly action: 'deregistered' | 'replaced'
  readonly at: Origin
  /** Unix milliseconds. */
  readonly since: number
}

/** Whether the agent is ready to serve requests and, if not, why. */
export type Readiness =
  | { readonly ready: true }
  /**
   * `restored`: the local state is loaded but not yet synced to the catalog. `ending`: the agent is shutting down and
   * will not become ready.
   */
  | { readonly ready: false; readonly reason: string; readonly restored?: true; readonly ending?: true }

/** An HTTP registration, already parsed and filled with defaults by `config`. */
export interface ServiceRegistration {
  readonly definition: ServiceDefinition
  readonly replaceExistingChecks: boolean
}

/** A check that keeps an instance in maintenance mode. */
export interface UnreadyCheck {
  readonly check: LocalCheck
  /** `latest-run`: the run has failed, although thresholds retain the status. */
  readonly reason: 'status' | 'no-result' | 'latest-run'
}

/** Each wait is for the whole node if `serviceId` is undefined. It ends after `ms`, or when `signal` aborts. */
export interface RecoveryWaits {
  /** Runs the checks every second until each has succeeded since the call. Resolves to those that have not. */
  untilPassing(serviceId: string | undefined, ms: number, signal: AbortSignalLike): Promise<readonly UnreadyCheck[]>
  /** Resolves to whether the catalog has the instances as healthy. */
  untilServed(serviceId: string | undefined, ms: number, signal: AbortSignalLike): Promise<boolean>
}

/**
 * The agent's interface for HTTP, DNS and the daemon. Writes resolve once the change has been synced to the catalog, or
 * the sync has failed and was logged. Under `reject_api_overrides`, a write that would override a file is rejected.
 */
export interface AgentApi extends LocalReads {
  readonly settings: Settings
  readonly nodeId: string
  readonly health: HealthReads & { isWithheld(checkId: string): boolean }
  readonly recovery: RecoveryWaits
  readonly declared: Declared
  readonly files: readonly LoadedFile[]
  readonly lastReload: ReloadReport
  /** Recent reloads including the initial load, newest first. */
  readonly reloads: readonly ReloadSummary[]
  /** The automatic reloads of the last minute that changed something, oldest first. */
  readonly automaticReloads: readonly AutomaticReload[]
  readonly configPaths: readonly string[]
  /** Whether references in config files are expanded, and the secrets that they have yielded. */
  readonly expansion: Pick<ConfigLoad, 'expandsEnv' | 'secrets'>
  readiness(): Readiness
  /** Like `readiness`, but also waits for the first results of `tags_from_checks` to be in the catalog. */
  settled(): Readiness
  syncDenials(): readonly SyncDenial[]
  /** Whether the service is that of a container whose token may not register it. No lookup by name may find it. */
  isDenied(service: LocalService): boolean
  overrides(): readonly Override[]
  /** The enabled sources that read from another program. */
  sources(): readonly SourceStatus[]
  /** Returns a check's recent status changes, newest first. The first is the current status. */
  checkHistory(checkId: string): readonly StatusChange[]
  /** Returns the file position that sets a dotted key. Undefined for defaults and command-line flags. */
  settingOrigin(key: string): Origin | undefined

  /** @throws MusterError if the service has a script check and script checks are disabled for the API */
  registerService(registration: ServiceRegistration, cause?: Cause): Promise<void>
  /**
   * Returns false if the service does not exist. A service from a file returns when that file changes or on the next
   * reload.
   */
  deregisterService(id: string, cause?: Cause, options?: DeregisterOptions): Promise<boolean>
  /** Rejects a check whose service does not exist. */
  registerCheck(definition: CheckDefinition, cause?: Cause): Promise<void>
  deregisterCheck(id: string, cause?: Cause): Promise<boolean>
  /** Rejects IDs that are not TTL checks. */
  reportTtl(checkId: string, status: CheckStatus, output: string, cause?: Cause): Promise<void>
  /** Applies to the whole node if `serviceId` is undefined. Returns false if the service does not exist. */
  setMaintenance(serviceId: string | undefined, enable: boolean, reason: string, cause?: Cause): Promise<boolean>

  /** Also retries entries whose sync was denied. */
  reload(cause: 'signal' | 'api'): Promise<ReloadReport>
  plan(): Promise<PlanReport & { readonly declared: Declared; readonly nextSettings: Settings }>
  /** Schedules a full sync within three seconds. Call it when a server appears or the catalog is replaced. */
  serversChanged(): void
  /** Registers a listener for reloads that change reloadable settings. */
  onSettings(listener: (settings: Settings) => void): void
  /** Registers a listener that runs after every reload, regardless of outcome, once `declared` is up to date. */
  onReload(listener: (report: ReloadReport) => void): void
  /** Calls `listener` when the agent starts to leave, before its entries are removed from the catalog. */
  onLeave(listener: () => void): void
  /** Deregisters this node, then stops the daemon. Resolves when the node has been removed from the catalog. */
  leave(): Promise<void>
}
