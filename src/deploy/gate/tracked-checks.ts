// The blame of all checks. Turns observations into the events of `blame.ts`.
import { OverlayMap } from '../../lib/data/overlay-map.js'
import type { Observation, ObservedCheck } from '../../model/observed-check.js'
import { runsAfter } from '../../model/run-record.js'
import { isRecent, isSuspect, nextBlame, type Blame, type BlameEvent } from './blame.js'

export interface TrackedCheck {
  readonly blame: Blame
  readonly version: string
  /** Set for a TTL check: its node and the name of its service. */
  readonly ttlOwner: string | undefined
  /** The last observation that made a difference. Undefined for a check that was restored and not observed yet. */
  readonly check: ObservedCheck | undefined
}

/** By key. */
export interface TrackedChecks {
  readonly all: ReadonlyMap<string, TrackedCheck>
  /** Those that are suspect or not simply passing. They are usually few, and only they can have a finding. */
  readonly flagged: ReadonlyMap<string, TrackedCheck>
}

export const noChecks: TrackedChecks = { all: new Map(), flagged: new Map() }

interface ObservationContext {
  /** The time of the previous observation. The runs of a new definition began after it. */
  readonly since: number | undefined
  readonly isDeploying: boolean
}

/** Returns the same checks if nothing differs. `hasCleared` is true if a run has ended a suspicion. */
export function withObservation(
  tracked: TrackedChecks,
  observation: Observation,
  { since, isDeploying }: ObservationContext,
): { readonly checks: TrackedChecks; readonly hasCleared: boolean } {
  const removed = removedKeys(tracked, observation)
  const lostTtls = new Set(removed.map(key => tracked.all.get(key)?.ttlOwner))
  const changed = new Map<string, TrackedCheck>()
  let hasCleared = false
  for (const check of observation.checks) {
    const before = changed.get(check.key) ?? tracked.all.get(check.key)
    if (before === undefined && check.isStopped === true) continue
    const { version = '', kind, node = '', service } = check
    const ttlOwner = kind === 'ttl' ? JSON.stringify([node, service]) : undefined
    const defined = before?.blame ?? firstBlame(check, since)
    const replacesTtl = ttlOwner !== undefined && lostTtls.has(ttlOwner)
    let blame = definitionEvents(before, defined, check, { since, replacesTtl }).reduce(nextBlame, defined)
    for (const run of runsAfter(check.runs, before?.check?.runs.latestAt)) {
      const wasSuspect = isSuspect(blame)
      blame = nextBlame(blame, { type: 'ran', run, isDeploying: isDeploying && canBreakUnedited(check) })
      hasCleared ||= wasSuspect && !isSuspect(blame)
    }
    if (blame !== before?.blame || isNews(before, check))
      changed.set(check.key, { blame, version, ttlOwner, check: { ...check, runs: { ...check.runs } } })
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
function firstBlame({ kind }: ObservedCheck, since: number | undefined): Blame {
  if (kind === 'template') return { kind: 'passing' }
  if (kind === 'tag' || kind === 'container') return { kind: 'critical' }
  return { kind: 'new', reason: 'added', since }
}

function definitionEvents(
  before: TrackedCheck | undefined,
  blame: Blame,
  { version = '', hasShortId, isStopped, runs: { latestAt } }: ObservedCheck,
  { since, replacesTtl }: { readonly since: number | undefined; readonly replacesTtl: boolean },
): readonly BlameEvent[] {
  const events: BlameEvent[] = []
  if (before !== undefined && before.version !== version) events.push({ type: 'edited', since })
  if (replacesTtl && blame.kind === 'new' && blame.reason === 'added') events.push({ type: 'renamed', since })
  // The application may have reported to that ID, so only a later report shows that it still reaches the check.
  if (before?.check?.hasShortId === true && hasShortId === false)
    events.push({ type: 'renamed', since: latestAt === undefined ? undefined : latestAt + 1 })
  if (isStopped === true) events.push({ type: 'stopped' })
  return events
}

/** Whether a commit can break the check without editing it. */
const canBreakUnedited = ({ kind }: ObservedCheck): boolean =>
  kind === 'polled' || kind === 'tag' || kind === 'template'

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

/** Whether a check has a result. The result of a suspect check must be recent enough to end the suspicion. */
export const hasRun = ({ runs: { latestAt } }: ObservedCheck, blame: Blame): boolean =>
  latestAt !== undefined && (!isSuspect(blame) || isRecent(latestAt, blame))

/** Whether an observation may change the finding of a check. Another run with the same result usually does not. */
function isNews({ check: previous, blame }: TrackedCheck, check: ObservedCheck): boolean {
  if (previous === undefined || describingFields.some(field => previous[field] !== check[field])) return true
  const isFailing = ({ runs }: ObservedCheck): boolean => runs.failingSince !== undefined
  return hasRun(previous, blame) !== hasRun(check, blame) || isFailing(previous) !== isFailing(check)
}

/** Sends `retest` to each check that a new revision runs again. */
export function withRetest(tracked: TrackedChecks, since: number): TrackedChecks {
  const changed = new Map<string, TrackedCheck>()
  tracked.all.forEach((one, key) => {
    const isRerun = (one.check?.kind === 'polled' || one.check?.kind === 'tag') && one.check.isStopped !== true
    if (isRerun) changed.set(key, { ...one, blame: nextBlame(one.blame, { type: 'retest', since }) })
  })
  return withChanges(tracked, changed)
}

const isFlagged = ({ blame, check }: TrackedCheck): boolean =>
  blame.kind !== 'passing' || check === undefined || check.isCritical || !hasRun(check, blame)

/** Returns the checks with some set and others removed. Only a removal or a large change copies the unaffected ones. */
export function withChanges(
  checks: TrackedChecks,
  changed: ReadonlyMap<string, TrackedCheck>,
  removed: readonly string[] = [],
): TrackedChecks {
  if (changed.size + removed.length === 0) return checks
  const flagged = without(checks.flagged, removed)
  changed.forEach((one, key) => {
    if (isFlagged(one)) flagged.set(key, one)
    else flagged.delete(key)
  })
  return { all: OverlayMap.of(removed.length === 0 ? checks.all : without(checks.all, removed), changed), flagged }
}

function without(checks: ReadonlyMap<string, TrackedCheck>, keys: readonly string[]): Map<string, TrackedCheck> {
  const copy = new Map<string, TrackedCheck>()
  checks.forEach((one, key) => copy.set(key, one))
  for (const key of keys) copy.delete(key)
  return copy
}
