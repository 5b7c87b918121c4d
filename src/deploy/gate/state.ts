// The state, events and actions of the gate. All times are monotonic milliseconds.
import type { Observation } from '../../model/observed-check.js'
import type { DirectoryRevision, PendingCode } from '../../fleet/index.js'
import { noChecks, withChanges, type TrackedCheck, type TrackedChecks } from './tracked-checks.js'

/** The content of each `REVISION` file by its directory; '' if it is empty or invalid. */
export type Revisions = ReadonlyMap<string, string>

/** The work that follows a load. */
export type Step = Exclude<PendingCode, 'reload'>
export const allSteps: readonly Step[] = ['sync', 'removal', 'declared', 'template']

export type Deployment =
  | { readonly phase: 'none' }
  /** A new revision is loaded, and the next poll blames the checks. */
  | { readonly phase: 'arrived'; readonly startedAt: number }
  /** The checks that passed are suspect, and the files are not applied yet. */
  | { readonly phase: 'applying'; readonly startedAt: number }
  /** A problem prevents the rest from being applied. The rest cannot have started before `startedAt`. */
  | { readonly phase: 'stalled'; readonly startedAt: number }

/** What the agent measures for each observation. */
export interface Readings {
  readonly now: number
  /** May be newer than the last load. */
  readonly onDisk: Revisions
  readonly isLeader: boolean
  /** How long the oldest local change has waited for the catalog. */
  readonly syncLag: number
  readonly templateLag: number | undefined
}

/** What the agent measures only while a deployment is in progress. */
export interface Progress {
  /** The steps that have work to do. For `sync`, that is the agent's first sync, or the lookup of a new token. */
  readonly busy: Readonly<Record<Step, boolean>>
  /** Identifies the problems that prevent a revision from running. Undefined if they are unknown. */
  readonly obstacles: readonly string[] | undefined
}

export interface GateState {
  readonly readings: Readings
  readonly loaded: Revisions
  /** The last valid revision that each directory has had. */
  readonly arrived: Revisions
  /** When the last one was loaded, or the agent started. */
  readonly arrivedAt: number
  readonly running: Revisions
  readonly deployment: Deployment
  readonly checks: TrackedChecks
  /** False before the checks start, and after they stop. */
  readonly areChecksRunning: boolean
  /** Undefined until the checks have been observed. */
  readonly observedAt: number | undefined
  /** Whether the checks were running under a release that did not track them. */
  readonly isUpgrade: boolean
  /** Whether the checks must run again once the files are applied. */
  readonly isRerunDue: boolean
  /** What the last load still waits for. Later work of the same kind, such as the sync of a status, does not count. */
  readonly pending: readonly Step[]
  /** Of the last load, or of a later result of a suspect check. The catalog must have both. */
  readonly changedAt: number
  /** When the last revision was applied, or a suspect check has last succeeded. */
  readonly verifiedAt: number | undefined
  /** Whether the last poll found nothing to wait for, and nothing has been loaded since. */
  readonly isSettled: boolean
  /** What the servers have received, or are about to, without the ages. */
  readonly reported: unknown
}

export type GateEvent =
  | {
      readonly type: 'loaded'
      readonly now: number
      readonly revisions: Revisions
      /** When the first file changed after the time that `copySearchStart` has returned. */
      readonly firstChangeAt?: number | undefined
    }
  /** An override through the API has started or ended. */
  | { readonly type: 'overridden'; readonly now: number }
  /** Without an observation, the checks do not run. */
  | { readonly type: 'observed'; readonly readings: Readings; readonly observation: Observation | undefined }
  /** Follows an `observed` event. */
  | { readonly type: 'polled'; readonly progress: Progress }

export type GateAction =
  /** An undefined `text` or `revision` deletes the record. */
  | { readonly type: 'persist-check'; readonly key: string; readonly text: string | undefined }
  | { readonly type: 'persist-revision'; readonly directory: string; readonly revision: string | undefined }
  | { readonly type: 'rerun-checks' }
  /** The report has changed. `started` has the revisions that have started to run. */
  | { readonly type: 'report'; readonly started: readonly DirectoryRevision[] }

interface Restored extends Pick<GateState, 'running' | 'loaded' | 'isUpgrade'> {
  readonly checks: ReadonlyMap<string, TrackedCheck>
  readonly now: number
}

/** The state before the first `loaded` event. */
export const initialState = ({ now, running, loaded, checks, isUpgrade }: Restored): GateState => ({
  readings: { now, onDisk: loaded, isLeader: false, syncLag: 0, templateLag: undefined },
  loaded: running,
  arrived: running,
  arrivedAt: now,
  running,
  deployment: { phase: 'none' },
  checks: withChanges(noChecks, checks),
  areChecksRunning: false,
  observedAt: undefined,
  isUpgrade,
  // The previous process may have stopped before its suspects had run.
  isRerunDue: loaded.size > 0 && [...checks.values()].some(({ suspicion }) => suspicion !== undefined),
  pending: allSteps,
  changedAt: now,
  verifiedAt: undefined,
  isSettled: false,
  reported: undefined,
})
