// The progress of a revision. The README has the table of transitions. Times are monotonic milliseconds.
import type { PendingCode } from '../../fleet/index.js'

/** The content of each `REVISION` file by its directory; '' if it is empty or invalid. */
export type Revisions = ReadonlyMap<string, string>

/** The work that follows a load. */
export type Step = Exclude<PendingCode, 'reload'>
export const allSteps: readonly Step[] = ['sync', 'removal', 'declared', 'template']

export type Stage =
  /** The process has started with suspect checks, which must run again once the files are applied. */
  | 'restarted'
  /** A new revision is loaded, and is not applied yet. */
  | 'applying'
  /** Only a problem holds the new revision back. That can last for days. */
  | 'stalled'
  /** The revision has stalled before, and the agent has work to do again. */
  | 'unblocked'
  /** No new revision is loaded, but work, a problem or a suspect check may remain. */
  | 'waiting'
  /** The last poll has found nothing to wait for. */
  | 'settled'

export interface Progress {
  readonly stage: Stage
  /** As the gate has last read them, which may be before the agent loads them. */
  readonly onDisk: Revisions
  /** An emptied file counts as loaded at once, so that the same revision is new when it returns. */
  readonly loaded: Revisions
  readonly running: Revisions
  /** What the last change waits for. Later work of the same kind, such as the sync of a status, does not count. */
  readonly pending: readonly Step[]
  /** The time of the last change that the catalog must have. */
  readonly changedAt: number
  /** When the last revision was applied, or a suspect check has last succeeded. */
  readonly verifiedAt: number | undefined
}

/** What the agent measures at the start of a poll. */
export interface Work {
  readonly now: number
  /** How long the oldest local change has waited for the catalog. */
  readonly syncLag: number
  /** The steps that have work to do. For `sync`, that is the agent's first sync, or the lookup of a new token. */
  readonly busy: Readonly<Record<Step, boolean>>
  /** Identifies the problems that prevent a revision from running. Undefined if they are unknown. */
  readonly obstacles: readonly string[] | undefined
}

export type ProgressEvent =
  | { readonly type: 'disk-changed'; readonly revisions: Revisions }
  | { readonly type: 'loaded'; readonly now: number; readonly revisions: Revisions }
  /** An override through the API has started or ended. */
  | { readonly type: 'overridden'; readonly now: number }
  /** A suspect check has succeeded. */
  | { readonly type: 'cleared'; readonly now: number; readonly syncLag: number }
  | { readonly type: 'poll-started'; readonly work: Work }
  /** `isVerified` is false while a suspect check or a template has not caught up. */
  | { readonly type: 'poll-ended'; readonly work: Work; readonly isVerified: boolean }

/** `retest` sends that event to the blame of each check. `rerun` runs the checks within the next seconds. */
export type ProgressAction = 'retest' | 'rerun'

interface Transition {
  readonly state: Progress
  readonly actions: readonly ProgressAction[]
}

/** The state before the first load, in which a revision is new unless the previous process ran it. */
export const initialProgress = (stage: 'restarted' | 'waiting', running: Revisions, now: number): Progress => ({
  stage,
  onDisk: running,
  loaded: running,
  running,
  pending: allSteps,
  changedAt: now,
  verifiedAt: undefined,
})

/** Whether a deployment is to blame for a check that gets worse now. */
export function isDeploying({ stage, onDisk, loaded }: Progress): boolean {
  const isCopying = [...onDisk].some(([directory, revision]) => revision === '' || revision !== loaded.get(directory))
  return isCopying || stage === 'applying' || stage === 'unblocked'
}

export function nextProgress(state: Progress, event: ProgressEvent): Transition {
  switch (event.type) {
    case 'disk-changed':
      return to({ ...unsettled(state), onDisk: event.revisions, loaded: withEmptied(state.loaded, event.revisions) })
    case 'loaded':
      return to(afterLoad(state, event.revisions, event.now))
    case 'overridden':
      return to({ ...unsettled(state), changedAt: event.now })
    case 'cleared':
      return to(afterClearing(state, event.now, event.syncLag))
    case 'poll-started':
      return to(afterMeasuring(state, event.work))
    case 'poll-ended':
      return afterPoll(state, event.work, event.isVerified)
  }
}

const to = (state: Progress, ...actions: readonly ProgressAction[]): Transition => ({ state, actions })

const unsettled = (state: Progress): Progress => (state.stage === 'settled' ? { ...state, stage: 'waiting' } : state)

const withEmptied = (loaded: Revisions, onDisk: Revisions): Revisions =>
  new Map([...loaded, ...[...onDisk].filter(([, revision]) => revision === '')])

function afterLoad(state: Progress, revisions: Revisions, now: number): Progress {
  const loaded = withEmptied(revisions, state.onDisk)
  const isNew = [...loaded].some(([directory, revision]) => revision !== '' && revision !== state.loaded.get(directory))
  return { ...state, stage: isNew ? 'applying' : unsettled(state).stage, loaded, pending: allSteps, changedAt: now }
}

/** The next hosts may rely on an instance that has just become healthy, so its status must be synced. */
function afterClearing(before: Progress, now: number, syncLag: number): Progress {
  const state = { ...unsettled(before), verifiedAt: before.verifiedAt === undefined ? undefined : now }
  if (syncLag === 0 || state.pending.includes('sync')) return state
  return { ...state, changedAt: now, pending: ['sync', ...state.pending] }
}

/** A template that fails is a problem and is pending too. */
const isBlocked = (pending: readonly Step[], { obstacles = [] }: Work): boolean =>
  obstacles.length > 0 && pending.every(step => step === 'template')

function pendingAfter({ pending, changedAt }: Progress, { now, syncLag, busy }: Work): readonly Step[] {
  // A change that the load has made is at least as old as the load. The margin is for rounding.
  const isUnsynced = now - changedAt < syncLag + 1
  return pending.filter(step => busy[step] || (step === 'sync' && isUnsynced))
}

function afterMeasuring(state: Progress, work: Work): Progress {
  const isUnblocked = state.stage === 'stalled' && !isBlocked(pendingAfter(state, work), work)
  return isUnblocked ? { ...state, stage: 'unblocked' } : state
}

function afterPoll(before: Progress, work: Work, isVerified: boolean): Transition {
  const state = { ...before, pending: pendingAfter(before, work) }
  if (state.pending.length === 0 && work.obstacles?.length === 0) return afterApplying(state, work.now, isVerified)
  if (!isBlocked(state.pending, work)) return to(state)
  // The revision may never be applied, and the next one must not pass because of that.
  if (state.stage === 'applying') return to({ ...state, stage: 'stalled' }, 'retest')
  return to(state.stage === 'unblocked' ? { ...state, stage: 'stalled' } : state)
}

function afterApplying(before: Progress, now: number, isVerified: boolean): Transition {
  const state = { ...before, running: runningAfter(before) }
  switch (state.stage) {
    case 'restarted':
      return to({ ...state, stage: 'waiting', verifiedAt: now }, 'rerun')
    case 'applying':
    case 'stalled':
    case 'unblocked':
      // Only results from now on count, since a template or a removal can break a check too.
      return to({ ...state, stage: 'waiting', verifiedAt: now }, 'retest', 'rerun')
    case 'waiting':
    case 'settled':
      return to({ ...state, stage: isVerified ? 'settled' : 'waiting' })
  }
}

/** A directory whose `REVISION` is empty or invalid retains its revision. */
function runningAfter({ loaded, running }: Progress): Revisions {
  const all = [...loaded].map(
    ([directory, revision]) => [directory, revision || (running.get(directory) ?? '')] as const,
  )
  return new Map(all.filter(([, revision]) => revision !== ''))
}
