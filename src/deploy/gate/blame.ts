// The blame for one check. The README has the table of transitions. Times are monotonic milliseconds.
import type { Run } from '../../model/run-record.js'

/** `renamed` is a TTL check that has taken the place of one with another ID. */
export const newReasons = ['added', 'edited', 'renamed'] as const

/** Only a run that began at `since` or later can end a suspicion. After a restart, it is undefined, and any run can. */
export type Suspicion =
  /** This definition has not succeeded yet. */
  | { readonly kind: 'new'; readonly reason: (typeof newReasons)[number]; readonly since: number | undefined }
  /** The result was `before` when a deployment started. A `retesting` check has not got worse so far. */
  | {
      readonly kind: 'retesting' | 'broken'
      readonly before: 'passing' | 'warning'
      readonly since: number | undefined
    }

/** If a check is not suspect, its state is its latest result. */
export type Blame = { readonly kind: 'passing' | 'warning' | 'critical' } | Suspicion

export type BlameEvent =
  /** `isDeploying` says whether a deployment can have caused the result. */
  | { readonly type: 'ran'; readonly run: Run; readonly isDeploying: boolean }
  /** A new revision is applied, or has stalled. */
  | { readonly type: 'retest'; readonly since: number }
  | { readonly type: 'edited'; readonly since: number | undefined }
  /** The ID to which an application reports may no longer reach this TTL check. */
  | { readonly type: 'renamed'; readonly since: number | undefined }
  /** A deregistration or an override has stopped the check. */
  | { readonly type: 'stopped' }

export const isSuspect = (blame: Blame): blame is Suspicion => 'since' in blame

/** Whether a run that began at this time is recent enough to end the suspicion. */
export const isRecent = (startedAt: number, { since }: Suspicion): boolean => since === undefined || startedAt >= since

/** Returns the same object if a run or a stop makes no difference. */
export function nextBlame(blame: Blame, event: BlameEvent): Blame {
  switch (event.type) {
    case 'ran':
      if (isSuspect(blame)) return suspicionAfter(blame, event.run)
      return resultAfter(blame, event.run, event.isDeploying)
    case 'retest':
      if (isSuspect(blame)) return { ...blame, since: event.since }
      return blame.kind === 'critical' ? blame : { kind: 'retesting', before: blame.kind, since: event.since }
    case 'edited':
      if (isSuspect(blame)) return { ...blame, since: event.since }
      return { kind: 'new', reason: 'edited', since: event.since }
    case 'renamed':
      return { kind: 'new', reason: 'renamed', since: event.since }
    case 'stopped':
      // A stopped check retains its failure and the blame for it. If it had none, a failure at its return is not new.
      return blame.kind === 'new' || blame.kind === 'broken' || blame.kind === 'critical' ? blame : { kind: 'critical' }
  }
}

function resultAfter(blame: Exclude<Blame, Suspicion>, { result, startedAt }: Run, isDeploying: boolean): Blame {
  if (result === blame.kind) return blame
  if (!isDeploying || result === 'passing' || blame.kind === 'critical') return { kind: result }
  return { kind: 'broken', before: blame.kind, since: startedAt }
}

function suspicionAfter(suspicion: Suspicion, { result, startedAt }: Run): Blame {
  // A broken script often exits with 1. That warning leaves the instance in DNS, but not in load balancers.
  const acceptsWarning = suspicion.kind === 'new' || suspicion.before === 'warning'
  const isSuccess = result === 'passing' || (result === 'warning' && acceptsWarning)
  if (isSuccess) return isRecent(startedAt, suspicion) ? { kind: result } : suspicion
  return suspicion.kind === 'retesting' ? { ...suspicion, kind: 'broken' } : suspicion
}
