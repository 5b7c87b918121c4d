import path from 'node:path'
import type { Test } from 'tap'
import type { Clock } from '../../src/lib/async/clock.js'
import { openEtcdStore, openLmdbStore, openMemoryStore, type Store } from '../../src/store/index.js'
import { startEtcd, type TestEtcd } from './etcd.js'
import { temporaryDirectory } from './temporary-directory.js'
import { propertyRuns } from './property-runs.js'

/** A store engine for property tests. */
export interface TestEngine {
  readonly name: 'memory' | 'lmdb' | 'etcd'
  /** Whether leases expire by the clock passed to `open`. etcd's leases use real time. */
  readonly usesInjectedClock: boolean
  /** The number of runs on this engine, given the `max` for the memory store. Engines that write to disk get fewer. */
  runs(max: number): number
  /** Opens an empty store. The caller closes it. */
  open(clock: Clock): Promise<Store>
}

/** A store with a count of its commits. Revisions cannot serve as one, because etcd also uses them for its own work. */
export interface CountedStore {
  readonly store: Store
  /** The number of successful transactions that contain a write. */
  commits: number
  /** The revision of the last of them. */
  revision: number
}

/** Counts the transactions of a store from now on. */
export function countCommits(store: Store): CountedStore {
  const count: CountedStore = { store, commits: 0, revision: 0 }
  const commit = store.commit.bind(store)
  store.commit = async transaction => {
    const committed = await commit(transaction)
    if (committed.ok && transaction.then.length > 0)
      Object.assign(count, { commits: count.commits + 1, revision: committed.revision })
    return committed
  }
  return count
}

/** Returns all store engines. The teardown removes their data. */
export function engines(t: Test): readonly TestEngine[] {
  let directory = ''
  let opened = 0
  let etcd: Promise<TestEtcd> | undefined
  const reducedRuns = (max: number): number => propertyRuns(Math.ceil(max / 10))
  return [
    {
      name: 'memory',
      usesInjectedClock: true,
      runs: propertyRuns,
      open: clock => Promise.resolve(openMemoryStore({ clock })),
    },
    {
      name: 'lmdb',
      usesInjectedClock: true,
      runs: reducedRuns,
      open: clock => {
        directory ||= temporaryDirectory(t)
        return openLmdbStore({ directory: path.join(directory, String(opened++)), clock })
      },
    },
    {
      name: 'etcd',
      usesInjectedClock: false,
      runs: reducedRuns,
      open: async () => {
        etcd ??= startEtcd(t)
        return openEtcdStore({ connection: { endpoints: [(await etcd).socket] }, prefix: `${opened++}/` })
      },
    },
  ]
}
