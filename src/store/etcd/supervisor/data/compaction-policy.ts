import type { EtcdStatus, Revision } from '../../../index.js'
import { reserveOf, usedBytes, type EtcdSpace } from './headroom.js'

/*
 * Decides from samples of etcd's status when to compact or defragment its database, so that it stays within its quota.
 */

/**
 * A database maintenance step. `compact` discards values that were superseded before the revision; `disarm` clears the
 * NOSPACE alarm.
 */
export type CompactionStep =
  | { readonly do: 'compact'; readonly revision: Revision }
  | { readonly do: 'defragment' }
  | { readonly do: 'disarm' }

/** One sample of etcd's status. `at` is monotonic milliseconds. */
export interface StatusSample extends Pick<EtcdStatus, 'revision' | 'size' | 'inUse' | 'alarms'> {
  readonly at: number
  readonly isLeader: boolean
}

interface GrowthSample {
  readonly at: number
  readonly revision: Revision
  /** Cumulative growth of the bytes in use since the first sample, ignoring any decreases. */
  readonly grown: number
}

export interface CompactionState {
  readonly space: EtcdSpace
  readonly inUse: number | undefined
  /** Recent samples, oldest first. */
  readonly samples: readonly GrowthSample[]
  /** The sample whose revision was last compacted to, and when that happened. */
  readonly compacted: (GrowthSample & { readonly doneAt: number }) | undefined
  /** In monotonic milliseconds. */
  readonly defragmentedAt: number | undefined
}

/**
 * Fractions of the quota. Growth beyond `grown` since the last compaction triggers a routine compaction, and bytes in
 * use beyond `urgent` an urgent one. Followers use higher thresholds, as a fallback in case the leader's agent is down.
 */
const leaderThresholds = { grown: 1 / 16, urgent: 1 / 2 }
const followerThresholds = { grown: 1 / 8, urgent: 5 / 8 }
/**
 * Fractions of the headroom: the free bytes in the file above which defragmenting pays off, and how far the file may
 * exceed the quota when the NOSPACE alarm is cleared.
 */
const headroomShare = { worthDefragmenting: 1 / 4, safe: 3 / 4 }
/**
 * `margin` is the recent history that a routine compaction retains: a watch normally lags by seconds at most, and one
 * that lags further reloads. The others are the minimum intervals between urgent compactions and between
 * defragmentations.
 */
const durationMs = { margin: 10_000, urgentInterval: 10_000, defragmentInterval: 20_000 }

export const initialCompactionState = (space: EtcdSpace): CompactionState => ({
  space,
  inUse: undefined,
  samples: [],
  compacted: undefined,
  defragmentedAt: undefined,
})

/**
 * Returns the maintenance step that a sample calls for, if any, and the next state. The first that applies wins:
 * 1. Clear the NOSPACE alarm once the file is small enough.
 * 2. Urgent compaction: discard all history if the database is full or nearing its quota.
 * 3. Defragment a database whose free pages keep it full. The member does not respond meanwhile.
 * 4. Routine compaction: after enough growth, discard all but the recent history.
 */
export function planCompaction(
  before: CompactionState,
  sample: StatusSample,
): { readonly state: CompactionState; readonly step: CompactionStep | undefined } {
  const { space, compacted, defragmentedAt } = before
  const { quota, headroom } = space
  const { at, inUse, size, revision } = sample
  const latest: GrowthSample = {
    at,
    revision,
    grown: (before.samples.at(-1)?.grown ?? 0) + Math.max(0, inUse - (before.inUse ?? inUse)),
  }
  const lastAgedIndex = before.samples.findLastIndex(one => at - one.at >= durationMs.margin)
  const samples = [...before.samples.slice(Math.max(0, lastAgedIndex)), latest]
  const state: CompactionState = { ...before, samples, inUse }
  const compact = (to: GrowthSample): ReturnType<typeof planCompaction> => ({
    state: { ...state, compacted: { ...to, doneAt: at } },
    step: { do: 'compact', revision: to.revision },
  })

  const limits = sample.isLeader ? leaderThresholds : followerThresholds
  const hasAlarm = sample.alarms.includes('NOSPACE')
  if (hasAlarm && size < quota + headroom * headroomShare.safe) return { state, step: { do: 'disarm' } }
  const isUrgent = hasAlarm || inUse > quota * limits.urgent
  // Beyond the reserve, only health is written, and its history must not reach etcd's own limit.
  const intervalMs = !hasAlarm && inUse > quota + reserveOf(space) ? 0 : durationMs.urgentInterval
  if (isUrgent && (compacted === undefined || (at - compacted.doneAt >= intervalMs && revision > compacted.revision)))
    return compact(latest)
  // etcd updates the size in use only on the next write, and with the alarm it accepts only deletions. So defragment it
  // once after each compaction, even if little seems to be free: an earlier defragmentation could not reclaim what that
  // compaction freed.
  const mayHaveFreed = hasAlarm && (compacted?.doneAt ?? 0) >= (defragmentedAt ?? 0)
  const isFileTooLarge = hasAlarm || usedBytes(space, { size, inUse: 0 }) >= quota
  if (
    isFileTooLarge
    && (mayHaveFreed || size - inUse > headroom * headroomShare.worthDefragmenting)
    && (defragmentedAt === undefined || at - defragmentedAt >= durationMs.defragmentInterval)
  )
    return { state: { ...state, defragmentedAt: at }, step: { do: 'defragment' } }

  const [oldest = latest] = samples
  const isOld = at - oldest.at >= durationMs.margin && oldest.revision > (compacted?.revision ?? 0)
  const grown = oldest.grown - (compacted?.grown ?? 0)
  return isOld && grown > quota * limits.grown ? compact(oldest) : { state, step: undefined }
}
