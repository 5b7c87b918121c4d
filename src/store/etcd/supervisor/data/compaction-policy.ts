import type { EtcdStatus, Revision } from '../../../index.js'

/**
 * A database maintenance step. `compact` discards values that were superseded before the revision; `disarm` clears the
 * NOSPACE alarm.
 */
export type CompactionStep =
  { readonly do: 'compact'; readonly revision: Revision } | { readonly do: 'defragment' } | { readonly do: 'disarm' }

/** One sample of etcd's status. `at` is monotonic milliseconds. */
export interface StatusSample extends Pick<EtcdStatus, 'revision' | 'size' | 'inUse' | 'alarms'> {
  readonly at: number
  readonly leads: boolean
}

interface GrowthSample {
  readonly at: number
  readonly revision: Revision
  /** Cumulative growth of the bytes in use since the first sample, ignoring any decreases. */
  readonly grown: number
}

export interface CompactionState {
  readonly quota: number
  readonly inUse: number | undefined
  /** Recent samples, oldest first. */
  readonly seen: readonly GrowthSample[]
  /** The sample whose revision was last compacted to, and when that happened. */
  readonly compacted: (GrowthSample & { readonly done: number }) | undefined
  /** In monotonic milliseconds. */
  readonly defragmented: number | undefined
}

/**
 * Compaction thresholds as fractions of the quota, for growth and for bytes in use. Followers use higher thresholds, as
 * a fallback in case the leader's agent is down.
 */
const leaderThresholds = { grown: 1 / 16, urgent: 1 / 2 }
const followerThresholds = { grown: 1 / 8, urgent: 5 / 8 }
/**
 * Fractions of the quota: the bytes in use below which defragmenting pays off, and the file size below which writes may
 * resume.
 */
const share = { worthDefragmenting: 2 / 3, safe: 3 / 4 }
/**
 * `margin` is the recent history that a routine compaction retains: a watch normally lags by seconds at most, and one
 * that lags further reloads. The others are the minimum intervals between urgent compactions and between
 * defragmentations.
 */
const time = { margin: 10_000, urgentAgain: 10_000, defragmentAgain: 20_000 }

export const initialCompactionState = (quota: number): CompactionState => ({
  quota,
  inUse: undefined,
  seen: [],
  compacted: undefined,
  defragmented: undefined,
})

/** Returns the maintenance step that a sample calls for, if any, and the next state. */
export function planCompaction(
  before: CompactionState,
  look: StatusSample,
): { readonly state: CompactionState; readonly step: CompactionStep | undefined } {
  const { quota, compacted, defragmented } = before
  const { at, inUse, size, revision } = look
  const now: GrowthSample = {
    at,
    revision,
    grown: (before.seen.at(-1)?.grown ?? 0) + Math.max(0, inUse - (before.inUse ?? inUse)),
  }
  const aged = before.seen.findLastIndex(one => at - one.at >= time.margin)
  const seen = [...before.seen.slice(Math.max(0, aged)), now]
  const state: CompactionState = { ...before, seen, inUse }
  const compact = (to: GrowthSample): ReturnType<typeof planCompaction> => ({
    state: { ...state, compacted: { ...to, done: at } },
    step: { do: 'compact', revision: to.revision },
  })

  const limits = look.leads ? leaderThresholds : followerThresholds
  const isFull = look.alarms.includes('NOSPACE')
  if (isFull && size < quota * share.safe) return { state, step: { do: 'disarm' } }
  const isUrgent = isFull || inUse > quota * limits.urgent
  if (
    isUrgent
    && (compacted === undefined || (at - compacted.done >= time.urgentAgain && revision > compacted.revision))
  )
    return compact(now)
  // etcd updates the size in use only on the next write, and a full database accepts only deletions. So defragment a
  // full database once after each compaction, even if little seems to be free: an earlier defragmentation could not
  // reclaim what that compaction freed.
  const isWorth = inUse < quota * share.worthDefragmenting || (compacted?.done ?? 0) >= (defragmented ?? 0)
  if (isFull && isWorth && (defragmented === undefined || at - defragmented >= time.defragmentAgain))
    return { state: { ...state, defragmented: at }, step: { do: 'defragment' } }

  const [oldest = now] = seen
  const isOld = at - oldest.at >= time.margin && oldest.revision > (compacted?.revision ?? 0)
  const grown = oldest.grown - (compacted?.grown ?? 0)
  return isOld && grown > quota * limits.grown ? compact(oldest) : { state, step: undefined }
}
