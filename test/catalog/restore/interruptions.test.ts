import t, { type Test } from 'tap'
import { interruptedRestoreProblems } from '../../../src/app/problems/restore-problems.js'
import { Catalog, createSession, kvPut, register } from '../../../src/catalog/index.js'
import type { RestoreOptions } from '../../../src/catalog/restore/options.js'
import { deferred } from '../../../src/lib/async/deferred.js'
import { MusterError } from '../../../src/lib/errors.js'
import { milliseconds, seconds } from '../../../src/lib/time/duration.js'
import { unrestrictedCaller } from '../../../src/policy/index.js'
import { missingInEtcd, openMemoryStore, WriteQuota, type Store } from '../../../src/store/index.js'
import { FakeClock } from '../../support/fake-clock.js'
import { kvData, uuid } from '../samples.js'

/** Three steps. */
const snapshotOf = (prefix: string) =>
  Array.from({ length: 250 }, (_, i) => ({ key: `kv/${prefix}/${i}`, value: Buffer.from('\0x') }))
const undo = { file: '/data/1.snap', command: 'muster snapshot restore /data/1.snap' }
const remedy = 'repeat the restore, or go back to the state before it with "muster snapshot restore /data/1.snap" on s1'
const full = new MusterError('STORE_FULL', 'no room', { hint: 'no data was lost' })

/** Servers on one store. Their own timers run only on request, as if they were stalled. */
function openCluster(t: Test) {
  const clock = new FakeClock()
  const store = openMemoryStore({ clock })
  t.teardown(() => store.close())
  const openServer = async (name: string, quota?: WriteQuota) => {
    const ownClock = new FakeClock()
    const hooks = { beforeStep: (): Promise<void> => Promise.resolve() }
    const commit: Store['commit'] = async step => {
      if (step.then.some(write => write.kind === 'put' && write.key.endsWith('/150'))) await hooks.beforeStep()
      return store.commit(step)
    }
    const hooked: Store = {
      commit,
      load: store.load.bind(store),
      watch: store.watch.bind(store),
      barrier: store.barrier.bind(store),
      lease: store.lease.bind(store),
      resumeLease: store.resumeLease.bind(store),
      status: store.status.bind(store),
      close: store.close.bind(store),
    }
    const catalog = await Catalog.open({ store: hooked, quota, clock: ownClock })
    t.teardown(() => {
      catalog.close()
    })
    const restore = (prefix: string, options?: RestoreOptions) =>
      catalog.restore(snapshotOf(prefix), { server: name, beforeChanges: () => Promise.resolve(undo), ...options })
    return {
      catalog,
      clock: ownClock,
      hooks,
      restore,
      count: (prefix: string) => [...catalog.kv.below(prefix)].length,
      remedies: () => interruptedRestoreProblems(catalog, name, 'dc1')(unrestrictedCaller).map(one => one.remedy),
      /** Resolves once a restore waits before its second step. */
      startRestore: async (prefix: string) => {
        const reached = deferred()
        const resumed = deferred()
        hooks.beforeStep = () => {
          reached.resolve()
          return resumed.promise
        }
        const done = restore(prefix)
        await reached.promise
        return () => {
          resumed.resolve()
          return done
        }
      },
    }
  }
  return { clock, openServer }
}

void t.test('a long restore excludes those of other servers, and is neither a problem nor in a snapshot', async t => {
  const { clock, openServer } = openCluster(t)
  const s1 = await openServer('s1')
  const s2 = await openServer('s2')
  const finish = await s1.startRestore('a')
  for (let second = 0; second < 30; second++) await s1.clock.advance(1000).then(() => clock.advance(1000))
  await t.rejects(s2.restore('b'), { status: 409, message: 'a snapshot is being restored already, by s1' })
  t.strictSame([s1.remedies(), s2.remedies()], [[], []])
  t.equal((await s2.catalog.save()).entries.length, 100)
  await t.rejects(s2.catalog.save({ isBackup: true }), { status: 409, message: /a restore has not finished/ })
  await finish()
  t.equal((await s2.catalog.save({ isBackup: true })).entries.length, 250)
  await s2.restore('b')
  t.strictSame([s1.count('a'), s1.count('b'), s1.remedies()], [0, 250, []])
})

void t.test('a restore whose server stalls is a problem until another succeeds, and writes no more', async t => {
  const { clock, openServer } = openCluster(t)
  const s1 = await openServer('s1')
  const s2 = await openServer('s2')
  const resume = await s1.startRestore('a')
  await clock.advance(10_000)
  t.strictSame([s1.remedies(), s2.remedies()], [[remedy], [remedy]])
  const finish = await s2.startRestore('b')
  t.strictSame([s1.remedies(), s2.remedies()], [[remedy], [remedy]], 'also during the next restore')
  await t.rejects(resume(), { code: 'RESTORE_INCOMPLETE', message: /lost its exclusive right to restore/ })
  await finish()
  t.strictSame([s1.count('a'), s1.count('b'), s1.remedies(), s2.remedies()], [0, 250, [], []])
})

void t.test(
  'a restarted server lists its interrupted restore, and repeats it, without waiting for the lease',
  async t => {
    const { openServer } = openCluster(t)
    await (await openServer('s1')).startRestore('a')
    const restarted = await openServer('s1')
    t.strictSame(restarted.remedies(), [remedy])
    await restarted.restore('a')
    t.strictSame([restarted.count('a'), restarted.remedies()], [250, []])
  },
)

for (const failures of [59, Infinity])
  void t.test(`a restore waits half a minute for a full store; failed attempts: ${failures}`, async t => {
    const s1 = await openCluster(t).openServer('s1')
    const reached = deferred()
    let attempts = 0
    s1.hooks.beforeStep = () => {
      reached.resolve()
      return attempts++ < failures ? Promise.reject(full) : Promise.resolve()
    }
    const outcome = s1.restore('a').then(
      () => 'restored',
      (error: unknown) => (error instanceof MusterError ? `${error.message}; ${error.hint ?? ''}` : error),
    )
    await reached.promise
    await s1.clock.advance(30_000)
    const error = `the restore is incomplete, and has replaced only a part of the state: no room; remove the cause; then ${remedy}`
    t.strictSame([await outcome, s1.remedies()], failures === 59 ? ['restored', []] : [error, [remedy]])
  })

void t.test('a restore that does not fit, or whose copy fails, ends no session and is no problem', async t => {
  const { openServer } = openCluster(t)
  const quota = new WriteQuota({ reserve: 0, error: () => full, missingFor: change => missingInEtcd(change, 10_000) })
  const small = await openServer('s1', quota)
  const large = await openServer('s2')
  await small.catalog.execute(register({ node: 'n1', address: '192.0.2.1' }))
  await small.catalog.execute(kvPut(kvData('live', 'x')))
  const checks = { nodeChecks: [], serviceChecks: [], checks: [] }
  const session = { id: uuid('a'), name: '', node: 'n1', lockDelay: milliseconds(0), ttl: '', ...checks }
  await small.catalog.execute(createSession({ ...session, behavior: 'release' }, seconds(10)))
  const { entries } = await small.catalog.save()
  await t.rejects(small.restore('a'), { message: 'the store lacks 1 MB for this snapshot; nothing was restored' })
  await t.rejects(large.restore('a', { beforeChanges: () => Promise.reject(new Error('no copy')) }), {
    message: 'no copy',
  })
  t.strictSame([(await small.catalog.save()).entries, small.remedies()], [entries, []])
})
