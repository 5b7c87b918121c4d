// What the gate needs from the rest of the agent.
import type { LastGoodStore, RevisionFile } from '../../config/index.js'
import type { DirectoryRevision } from '../../fleet/index.js'
import type { Clock } from '../../lib/async/clock.js'
import type { Logger, Metrics } from '../../lib/telemetry/index.js'
import type { ObservedInstance } from '../../model/observed-check.js'
import type { CheckObserver } from './check-observer.js'

interface GateAgent {
  readonly configPaths: readonly string[]
  /** As the last load has read them. */
  readonly revisionFiles: readonly RevisionFile[]
  readonly lastReload: { readonly removalsWait: readonly unknown[] }
  /** How long the oldest local change has waited for the catalog. */
  readonly syncLagMs: number
  readonly checkChanges: { onChange(listener: () => void): void }
  readiness(): { readonly ready: boolean }
  onReload(listener: () => void): void
  onOverride(listener: () => void): void
}

interface GateRole {
  readonly declarations?: { readonly isApplied: boolean }
  readonly externalChecks?: { readonly isLeader: boolean }
  /** Called when the report has changed, with the revisions that have started to run. */
  reportDeployment(started: readonly DirectoryRevision[]): void
}

interface GateTokens {
  /** Whether a token that a deployment has introduced has not been looked up yet. */
  readonly isPending: boolean
  update(load: { readonly isDeployment: boolean }): void
}

export interface GateDependencies {
  readonly agent: GateAgent
  readonly role: GateRole
  readonly templates: { readonly isPending: boolean; readonly lagMs: number | undefined }
  readonly tokenAudit: GateTokens | undefined
  readonly observer: Pick<CheckObserver, 'peek' | 'take' | 'rerun'>
  /** `ofFiles` identifies the problems that prevent a revision from running. Undefined if they are unknown. */
  readonly problems: { ofFiles(): readonly string[] | undefined }
  /** The agent's instances, whatever has registered them. */
  readonly instances: () => readonly ObservedInstance[]
  /** Identifies the definition of a check across hosts, without its secrets. Undefined for an unknown ID. */
  readonly digestOf: (checkId: string) => string | undefined
  readonly persistence: Readonly<Record<'revisions' | 'suspects' | 'served', LastGoodStore>>
  readonly clock: Clock
  readonly log: Pick<Logger, 'info'>
  readonly metrics: Pick<Metrics, 'gauges'>
}
