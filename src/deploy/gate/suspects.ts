// Decides which checks a deployment is to blame for. A check is suspect once it is added or edited, or when a revision
// arrives while it passes. It stays suspect until it next succeeds, also across restarts.
import type { Observation, ObservedCheck } from '../../model/observed-check.js'
import type { Runs } from '../../model/run-record.js'
import { withChanges, type TrackedCheck, type TrackedChecks } from './tracked-checks.js'

interface ObservationContext {
  /** The time of the previous observation. The runs of a new definition began after it. */
  readonly previousAt: number
  /** Whether a check that is not tracked is known to be old. */
  readonly areKnown: boolean
  /** Whether a deployment is to blame for each failure that starts now. */
  readonly blamesFailures: boolean
}

/** Returns the same map if the observation makes no difference. `hasCleared` is true if a suspicion has ended. */
export function withObservation(
  tracked: TrackedChecks,
  observation: Observation,
  context: ObservationContext,
): { readonly checks: TrackedChecks; readonly hasCleared: boolean } {
  const removed = removedKeys(tracked, observation)
  const lostTtls = new Set(removed.map(key => tracked.all.get(key)?.ttlOwner))
  const changed = new Map<string, TrackedCheck>()
  let hasCleared = false
  for (const check of observation.checks) {
    const before = changed.get(check.key) ?? tracked.all.get(check.key)
    if (before === undefined && check.isStopped === true) continue
    const defined = withStop(
      withLostShortId(withRename(withDefinition(before, check, context), lostTtls), before, check),
      check,
    )
    const ran = withRuns(defined, check)
    hasCleared ||= defined.suspicion !== undefined && ran.suspicion === undefined
    const after = context.blamesFailures ? withNewFailureBlamed(defined, ran, check) : ran
    if (after !== before || isNews(after, check))
      changed.set(check.key, { ...after, check: { ...check, runs: { ...check.runs } } })
  }
  return { checks: withChanges(tracked, changed, removed), hasCleared }
}

function removedKeys({ all }: TrackedChecks, { checks, removed }: Observation): readonly string[] {
  if (removed !== 'others') return removed
  const listed = new Set(checks.map(({ key }) => key))
  return [...all.keys()].filter(key => !listed.has(key))
}

/**
 * A new tag is not suspect, since its check fails on every instance that should not have it. A template is suspect only
 * once it fails, since the revision waits for its output anyway.
 */
function withDefinition(before: TrackedCheck | undefined, check: ObservedCheck, context: ObservationContext) {
  const { version = '', kind, node = '', service } = check
  if (before?.version === version) return before
  const reason = before === undefined ? 'added' : (before.suspicion?.reason ?? 'edited')
  const isSuspect = !context.areKnown && kind !== 'tag' && kind !== 'container' && kind !== 'template'
  return {
    version,
    ttlOwner: kind === 'ttl' ? JSON.stringify([node, service]) : undefined,
    suspicion: isSuspect ? { reason, since: context.previousAt } : undefined,
    failingSince: kind === 'template' ? undefined : -Infinity,
    warningSince: undefined,
    check: undefined,
  } satisfies TrackedCheck
}

function withRename(tracked: TrackedCheck, lostTtls: ReadonlySet<string | undefined>): TrackedCheck {
  const { suspicion, ttlOwner } = tracked
  const isRenamed = suspicion?.reason === 'added' && ttlOwner !== undefined && lostTtls.has(ttlOwner)
  return isRenamed ? { ...tracked, suspicion: { ...suspicion, reason: 'renamed' } } : tracked
}

/** The application may have reported to that ID, so only a later report shows that it still reaches the check. */
const withLostShortId = (tracked: TrackedCheck, before: TrackedCheck | undefined, check: ObservedCheck): TrackedCheck =>
  before?.check?.hasShortId === true && check.hasShortId === false
    ? { ...tracked, suspicion: { reason: 'renamed', since: check.runs.latestAt + 1 } }
    : tracked

/** A stopped check retains its failure and the blame for it. If it had none, a failure at its return is not new. */
const withStop = (tracked: TrackedCheck, { isStopped }: ObservedCheck): TrackedCheck =>
  isStopped === true && tracked.failingSince === undefined
    ? { ...tracked, suspicion: undefined, failingSince: -Infinity, warningSince: undefined }
    : tracked

/** Whether the check warns, or fails without having passed since a time. It may have warned before that failure. */
const isDegradedSince = ({ warningSince, failingSince, passedAt }: Runs, at: number): boolean =>
  warningSince !== undefined || (failingSince !== undefined && (passedAt === undefined || passedAt < at))

function withRuns(tracked: TrackedCheck, { runs }: ObservedCheck): TrackedCheck {
  if (runs.latestAt === -Infinity) return tracked
  const { suspicion } = tracked
  const hasSucceededSince = (at: number): boolean => runs.succeededAt > -Infinity && runs.succeededAt >= at
  // A broken script often exits with 1. That warning leaves the instance in DNS, but not in load balancers.
  const hasDegraded = suspicion?.reason === 'passed' && isDegradedSince(runs, suspicion.since)
  const isCleared = suspicion !== undefined && hasSucceededSince(suspicion.since) && !hasDegraded
  // After an edit or a restart, a check has new runs, but the same failure goes on.
  const isSameFailure = tracked.failingSince !== undefined && !hasSucceededSince(tracked.failingSince)
  const failingSince = runs.failingSince !== undefined && isSameFailure ? tracked.failingSince : runs.failingSince
  const warningSince = runs.warningSince === undefined ? undefined : (tracked.warningSince ?? runs.warningSince)
  if (!isCleared && failingSince === tracked.failingSince && warningSince === tracked.warningSince) return tracked
  return { ...tracked, suspicion: isCleared ? undefined : suspicion, failingSince, warningSince }
}

function withNewFailureBlamed(before: TrackedCheck, after: TrackedCheck, check: ObservedCheck): TrackedCheck {
  const hasPassed = before.failingSince === undefined && before.warningSince === undefined
  const isWorse =
    after.failingSince === undefined ? hasPassed && after.warningSince !== undefined : before.failingSince === undefined
  if (!isWorse || !canBreakUnedited(check) || after.suspicion !== undefined) return after
  return { ...after, suspicion: { reason: hasPassed ? 'passed' : 'warned', since: check.runs.latestAt } }
}

/** Whether a commit can break the check without editing it. */
const canBreakUnedited = ({ kind }: ObservedCheck): boolean =>
  kind === 'polled' || kind === 'tag' || kind === 'template'

/** Whether a new revision runs the check again. */
const isRerun = ({ kind, isStopped }: ObservedCheck): boolean =>
  (kind === 'polled' || kind === 'tag') && isStopped !== true

const describingFields = [
  'kind',
  'id',
  'service',
  'node',
  'isCritical',
  'isInMaintenance',
  'isStopped',
  'hasShortId',
] as const

/** Whether an observation may change the finding of a check. Another run with the same result usually does not. */
function isNews({ check: previous, suspicion }: TrackedCheck, check: ObservedCheck): boolean {
  if (previous === undefined || describingFields.some(field => previous[field] !== check[field])) return true
  const hasRun = ({ runs: { latestAt } }: ObservedCheck): boolean =>
    latestAt > -Infinity && latestAt >= (suspicion?.since ?? -Infinity)
  const isFailing = ({ runs }: ObservedCheck): boolean => runs.failingSince !== undefined
  return hasRun(previous) !== hasRun(check) || isFailing(previous) !== isFailing(check)
}

/** Makes the checks suspect that passed when a deployment started. Only runs from `now` on can clear them. */
export function blamed(tracked: TrackedChecks, startedAt: number, now: number): TrackedChecks {
  const changed = new Map<string, TrackedCheck>()
  tracked.all.forEach((one, key) => {
    const { check, suspicion, failingSince = Infinity, warningSince = Infinity } = one
    if (check === undefined || !isRerun(check)) return
    if (failingSince < startedAt && suspicion === undefined) return
    const reason = suspicion?.reason ?? (warningSince >= startedAt ? 'passed' : 'warned')
    changed.set(key, { ...one, suspicion: { reason, since: now } })
  })
  return withChanges(blamedFailures(tracked, startedAt), changed)
}

/** Makes the checks suspect that have started to fail or warn since a deployment started. */
export function blamedFailures(tracked: TrackedChecks, startedAt: number): TrackedChecks {
  const changed = new Map<string, TrackedCheck>()
  tracked.flagged.forEach((one, key) => {
    const { check, suspicion, failingSince, warningSince } = one
    const since = failingSince ?? warningSince ?? -Infinity
    if (check !== undefined && canBreakUnedited(check) && suspicion === undefined && since >= startedAt)
      changed.set(key, { ...one, suspicion: { reason: 'passed', since } })
  })
  return withChanges(tracked, changed)
}

/** Returns the checks that used to pass, and have begun to fail or warn after a time. */
export const failuresAfter = (tracked: TrackedChecks, at: number): readonly TrackedCheck[] =>
  [...tracked.flagged.values()].filter(
    ({ failingSince, warningSince }) => (failingSince ?? warningSince ?? -Infinity) > at,
  )
