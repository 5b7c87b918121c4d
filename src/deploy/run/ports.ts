// What a deployment needs from its caller: the request, the cluster, the lock, and a reporter that prints.
import type { Diagnostic } from '../../config/index.js'
import type { MusterError } from '../../lib/errors.js'
import type { AgentGroup, ServersStatus } from '../../model/fleet-status.js'
import type { Manifest } from '../../model/manifest.js'
import type { CheckoutDeps } from '../checkout/checkout.js'
import type { HostComparison } from '../checkout/compare-host.js'
import type { Access, Failure } from '../copy/index.js'
import type { GitContext } from '../git/git.js'
import type { Member, Portion } from '../plan/host-status.js'
import type { Loss } from '../plan/losses.js'
import type { Objection } from '../plan/objections.js'
import type { HostPatterns } from '../plan/selection.js'
import type { Host, LiveServices, NoManifest, RunningService } from '../plan/types.js'
import type { Stages } from '../stages/batches.js'

export interface DeployRequest extends GitContext, HostPatterns {
  /** Undefined for `HEAD`. */
  readonly commit: string | undefined
  /** Of the fleet; undefined for the nearest one. */
  readonly directory: string | undefined
  readonly isDryRun: boolean
  readonly waitMs: number
  readonly allowedRemovals: readonly string[]
  readonly restarts: boolean
  /** What the flags give. It overrides `deploy.json5`. */
  readonly access: { readonly [Key in keyof Access]: Access[Key] | undefined }
  readonly loadOptions: CheckoutDeps['options']
}

export interface ClusterOptions {
  readonly signal: AbortSignal
  /** How long to retry a read, and to wait for agents that have just started, in ms. */
  readonly patienceMs: number
  /** Whether a server without a leader may respond. */
  readonly allowsStale?: boolean
}

export interface Cluster {
  /** Resolves with undefined if the cluster cannot be reached, or rejects the request. */
  ifReadable<Result>(read: Promise<Result>): Promise<Result | undefined>
  id(): Promise<string>
  members(): Promise<readonly Member[]>
  servers(): Promise<ServersStatus>
  /**
   * @param awaited the hosts whose agents and checks are worth waiting for
   * @throws MusterError DEPLOY_TOKEN if the token hides a part of the fleet
   */
  statuses(hosts: readonly string[], awaited: readonly string[]): Promise<readonly Portion[]>
  manifest(host: string): Promise<Manifest | NoManifest>
  /** As the catalog has them. */
  servicesOn(host: string): Promise<readonly RunningService[]>
  liveServices(services: ReadonlySet<string>): Promise<LiveServices>
  /** Waits briefly until an agent reports that its `REVISION` is empty. */
  untilCopyIsReported(host: string, commit: string): Promise<void>
  /** Waits as `muster status -wait` does, or until `isFinal` holds. Yields the last status of each portion. */
  gate(hosts: readonly string[], revision: string, wait: GateWait): AsyncIterable<Portion>
}

export interface GateWait {
  readonly waitMs: number
  readonly isFinal: (portion: Portion) => boolean
}

export interface Lock {
  /** Aborts the deployment if the servers do not confirm the lock while `work` runs. */
  whileConfirmed<Result>(work: () => Promise<Result>): Promise<Result>
  release(): Promise<void>
}

export interface Reporter {
  /** A step of the deployment. */
  step(line: string): void
  /** What it waits for, or leaves alone. */
  note(line: string): void
  object(objection: Objection): void
  /** @param contents of the files that they are about, by path */
  diagnostics(diagnostics: readonly Diagnostic[], contents: ReadonlyMap<string, Buffer>): void
  /** @param isAllowed whether `-overwrite` names these hosts */
  drift(hosts: readonly Pick<Host, 'name' | 'drift'>[], isAllowed: boolean): void
  losses(losses: readonly Loss[]): void
  /** The stages from number `started` on. */
  stages(started: number, stages: Stages): void
  changes(stages: readonly (readonly HostComparison[])[]): void
  /** The hosts that a dry run expects to need a restart. */
  restarts(hosts: readonly string[]): void
  acted(host: string, action: 'copy' | 'restart', failure: Failure | undefined): void
  verified(hosts: readonly string[], unverified: readonly AgentGroup[]): void
  failed(portion: Portion): void
  needsRestart(groups: readonly AgentGroup[]): void
}

export interface DeployDeps {
  readonly request: DeployRequest
  readonly cluster: (options: ClusterOptions) => Cluster
  /** Resolves with the error if the lock cannot be written, and no other deployment is known to hold it. */
  readonly acquireLock: (commit: string) => Promise<Lock | MusterError>
  readonly reporter: Reporter
  /** A temporary directory, which the caller deletes. */
  readonly directory: string
  readonly signal: AbortSignal
}
