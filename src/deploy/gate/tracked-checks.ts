import { OverlayMap } from '../../lib/data/overlay-map.js'
import type { ObservedCheck } from '../../model/observed-check.js'

/**
 * Why a check is suspect. `renamed` is a TTL check that has taken the place of one with another ID. `passed` and
 * `warned` are the results of a check when a deployment started.
 */
export const reasons = ['added', 'edited', 'renamed', 'passed', 'warned'] as const

export interface Suspicion {
  readonly reason: (typeof reasons)[number]
  /** Only a run that began at this monotonic time or later can end it. */
  readonly since: number
}

export interface TrackedCheck {
  readonly version: string
  /** Set for a TTL check: its node and the name of its service. */
  readonly ttlOwner: string | undefined
  readonly suspicion: Suspicion | undefined
  /** Monotonic; -Infinity if the check has never passed, or has failed since before the start. */
  readonly failingSince: number | undefined
  readonly warningSince: number | undefined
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

const isFlagged = ({ suspicion, failingSince, warningSince, check }: TrackedCheck): boolean =>
  (suspicion ?? failingSince ?? warningSince) !== undefined
  || check === undefined
  || check.isCritical
  || check.runs.latestAt === -Infinity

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
