import t from 'tap'
import {
  initialCompactionState,
  planCompaction,
  type StatusSample,
  type CompactionState,
  type CompactionStep,
} from '../../../../../src/store/etcd/supervisor/data/compaction-policy.js'
import { revision } from '../../../../../src/store/index.js'

const space = { quota: 1600, headroom: 800 }

/** Returns the planned action for each status sample. Samples are two seconds apart by default. */
function steps(samples: readonly Partial<StatusSample>[]): readonly (CompactionStep | undefined)[] {
  let state: CompactionState = initialCompactionState(space)
  return samples.map((given, i) => {
    const outcome = planCompaction(state, {
      at: i * 2000,
      revision: revision(i + 1),
      size: given.inUse ?? 0,
      inUse: 0,
      alarms: [],
      isLeader: true,
      ...given,
    })
    state = outcome.state
    return outcome.step
  })
}
const compact = (at: number): CompactionStep => ({ do: 'compact', revision: revision(at) })
const nothing = undefined
const full = { alarms: ['NOSPACE'], size: 2400 }

const rows: readonly {
  readonly title: string
  readonly samples: readonly Partial<StatusSample>[]
  readonly expected: readonly (CompactionStep | undefined)[]
}[] = [
  {
    title: "slow growth of etcd's database triggers no compaction",
    samples: [10, 50, 110, 110, 110, 110, 110].map(inUse => ({ inUse })),
    expected: Array.from({ length: 7 }, () => nothing),
  },
  {
    title: 'etcd is compacted 10 s after its database has grown by 1/16 of the quota',
    samples: [10, 60, 111, 200, 200, 200, 200, 200, 100, 150, 200, 250, 250, 250, 250, 250].map(inUse => ({ inUse })),
    expected: Array.from({ length: 16 }, (_, i) => (i === 7 ? compact(3) : i === 14 ? compact(10) : nothing)),
  },
  {
    title: 'an etcd follower compacts only after more growth than the leader',
    samples: [10, 111, 111, 212, 212, 212, 212, 212, 212].map(inUse => ({ inUse, isLeader: false })),
    expected: Array.from({ length: 9 }, (_, i) => (i === 8 ? compact(4) : nothing)),
  },
  {
    title: 'polling the database size more often does not cause extra etcd compactions',
    samples: Array.from({ length: 100 }, (_, i) => ({ at: i * 200, inUse: i * 3 })),
    expected: Array.from({ length: 100 }, (_, i) => (i === 84 ? compact(35) : nothing)),
  },
  {
    title: "the initial size of etcd's database does not count as growth that triggers compaction",
    samples: [700, 700, 700, 700, 700, 700, 700].map(inUse => ({ inUse })),
    expected: Array.from({ length: 7 }, () => nothing),
  },
  {
    title: 'above half of the quota, etcd is compacted to the latest revision at most every 10 s',
    samples: [801, 802, 803, 804, 805, 806, 807].map(inUse => ({ inUse })),
    expected: [compact(1), nothing, nothing, nothing, nothing, compact(6), nothing],
  },
  {
    title: 'an etcd follower is compacted to the latest revision only above 5/8 of the quota',
    samples: [801, 999, 1001].map(inUse => ({ inUse, isLeader: false })),
    expected: [nothing, nothing, compact(3)],
  },
  {
    title: 'above half of the quota, etcd is not compacted again without new writes',
    samples: [801, 801, 801, 801, 801, 801, 801].map(inUse => ({ inUse, revision: revision(5) })),
    expected: [compact(5), ...Array.from({ length: 6 }, () => nothing)],
  },
  {
    title: 'a full etcd is compacted and defragmented, and then its NOSPACE alarm is cleared',
    samples: [
      { ...full, inUse: 2400 },
      { ...full, inUse: 1200 },
      { ...full, inUse: 900 },
      { ...full, inUse: 900 },
      { ...full, inUse: 900, size: 950 },
      { inUse: 900, size: 950 },
    ],
    expected: [compact(1), { do: 'defragment' }, nothing, nothing, { do: 'disarm' }, compact(6)],
  },
  {
    title: 'an etcd full of live keys is not compacted again until the revision changes',
    samples: Array.from({ length: 30 }, (_, i) => ({ ...full, inUse: 2390, revision: revision(i < 20 ? 9 : 10) })),
    expected: Array.from({ length: 30 }, (_, i) =>
      i === 0 ? compact(9) : i === 20 ? compact(10) : i === 1 || i === 21 ? { do: 'defragment' } : nothing,
    ),
  },
  {
    title: 'an etcd that fills up right after a compaction is compacted and defragmented again',
    samples: [{ inUse: 801 }, ...Array.from({ length: 20 }, () => ({ ...full, inUse: 2390, revision: revision(2) }))],
    expected: Array.from({ length: 21 }, (_, i) =>
      i === 0 ? compact(1) : i === 5 ? compact(2) : i === 1 || i === 11 ? { do: 'defragment' } : nothing,
    ),
  },
  {
    title: 'an etcd at its quota is not defragmented, because that would stop the results of checks',
    samples: Array.from({ length: 7 }, () => ({ inUse: 1600, size: 1990 })),
    expected: [compact(1), nothing, nothing, nothing, nothing, compact(6), nothing],
  },
  {
    title: 'an etcd whose free pages fill half of the headroom is defragmented before the NOSPACE alarm',
    samples: [1999, 2000, 2000].map(size => ({ inUse: 100, size })),
    expected: [nothing, { do: 'defragment' }, nothing],
  },
  {
    title: 'beyond the reserve, etcd is compacted at every sample',
    samples: [1800, 1800, 1801, 1801].map(inUse => ({ inUse })),
    expected: [compact(1), nothing, compact(3), compact(4)],
  },
  {
    title: 'the NOSPACE alarm that an earlier release raised at the quota is cleared',
    samples: [{ alarms: ['NOSPACE'], size: 1610, inUse: 1600 }],
    expected: [{ do: 'disarm' }],
  },
  {
    title: 'automatic etcd compaction does not clear a CORRUPT alarm',
    samples: [{ alarms: ['CORRUPT'], size: 10, inUse: 10 }],
    expected: [nothing],
  },
]
for (const { title, samples, expected } of rows)
  t.test(title, async t => {
    t.strictSame(steps(samples), expected)
  })
