import t, { type Test } from 'tap'
import {
  createSession,
  deregister,
  destroySession,
  kvAcquire,
  kvPut,
  kvRelease,
  memberAlive,
  type CatalogCommand,
  register,
} from '../../../src/catalog/index.js'
import { restoreSnapshot } from '../../../src/catalog/restore/restore.js'
import { seconds } from '../../../src/lib/time/duration.js'
import { semaphoreFlags } from '../../../src/model/catalog/semaphore.js'
import { openMemoryStore, type Transaction } from '../../../src/store/index.js'
import { agentInfo } from '../../cluster/membership/samples.js'
import { FakeClock } from '../../support/fake-clock.js'
import { kvData, openCatalog, uuid } from '../samples.js'

type Commands = readonly CatalogCommand<unknown>[]

const session = (name: string, behavior = 'release', checks: readonly string[] = [], lockDelay = seconds(15)) =>
  createSession(
    {
      id: uuid(name),
      name,
      node: 'n1',
      behavior,
      ttl: '',
      lockDelay,
      nodeChecks: [],
      serviceChecks: [],
      checks,
    },
    seconds(0),
  )
const acquire = (name: string) => kvAcquire(kvData('job', name), uuid(name))
const release = (name: string) => kvRelease(kvData('job', 'released'), uuid(name))
const end = (name: string) => destroySession(uuid(name))
const write = (value: string) => kvPut(kvData('job', value))

/** The sessions a and b are older than the snapshot. `during` runs just before the first step is committed. */
async function restored(t: Test, before: Commands, after: Commands, during: Commands = []) {
  const clock = new FakeClock()
  const { catalog, store } = await openCatalog(t, { clock, store: openMemoryStore({ clock }) })
  const run = async (commands: Commands) => {
    for (const command of commands) await catalog.execute(command)
  }
  await run([
    memberAlive({ info: { ...agentInfo('n1', '1'), server: true }, tags: {} }),
    session('a'),
    session('b'),
    ...before,
  ])
  const { entries } = await catalog.save()
  await run(after)
  const pending = [...during]
  const commit = async (step: Transaction) => {
    await run(pending.splice(0))
    const { ok } = await store.commit(step)
    await catalog.barrier()
    return ok
  }
  await restoreSnapshot({ catalog, store, quota: undefined, clock, commit }, entries, {})
  return { catalog, clock }
}

const cases: readonly [title: string, expected: string, before: Commands, after: Commands, during?: Commands][] = [
  ['the holder is newer than the snapshot', 'delayed, no key', [], [session('c'), acquire('c')]],
  ['a newer session has taken over', 'delayed, a', [acquire('a')], [release('a'), session('c'), acquire('c')]],
  ['a surviving session has taken over', 'b holds, b', [acquire('a')], [release('a'), acquire('b')]],
  ['a surviving session has locked a new key', 'b holds, b', [], [acquire('b')]],
  ['the holder is unchanged', 'a holds, a', [acquire('a')], [write('later')]],
  ['the holder has released it', 'free, a', [acquire('a')], [release('a')]],
  ['the holder has released it and ended', 'free, a', [acquire('a')], [release('a'), end('a')]],
  [
    'an ended holder deletes its keys',
    'free, no key',
    [session('c', 'delete'), acquire('c')],
    [release('c'), end('c')],
  ],
  ['the holder has just ended', 'delayed, a', [acquire('a')], [end('a')]],
  ['it is acquired before its key is deleted', 'b holds, b', [], [write('later')], [acquire('b')]],
  [
    'it is acquired before its holder is restored',
    'b holds, b',
    [acquire('a')],
    [release('a'), end('a')],
    [acquire('b')],
  ],
  [
    'a holder ends during the restore',
    'delayed, a',
    [acquire('a')],
    [release('a'), end('a')],
    [session('c', 'delete'), acquire('c'), end('c')],
  ],
]
for (const [title, expected, ...commands] of cases)
  void t.test(`a lock after a restore: ${title}`, async t => {
    const { catalog, clock } = await restored(t, ...commands)
    const holder = catalog.locks.get('job')?.session[0]
    const state = holder === undefined ? (catalog.lockDelays.has('job') ? 'delayed' : 'free') : `${holder} holds`
    t.equal(`${state}, ${catalog.kv.get('job')?.value.toString() ?? 'no key'}`, expected)
    await catalog.execute(session('d'))
    await clock.advance(14_000)
    t.equal((await catalog.execute(acquire('d'))).result, state === 'free')
    await clock.advance(2000)
    t.equal((await catalog.execute(acquire('d'))).result, holder === undefined)
  })

for (const [lockDelay, expectedSeconds] of [
  [1, 15],
  [40, 40],
  [600, 60],
] as const)
  void t.test(`after a total loss, no lock is given away for ${expectedSeconds} s`, async t => {
    const other = kvAcquire(kvData('other', 'b'), uuid('b'))
    const lost = await restored(
      t,
      [session('c', 'release', [], seconds(lockDelay)), acquire('a'), other, kvRelease(kvData('other', ''), uuid('b'))],
      [],
    )
    const clock = new FakeClock()
    const { catalog } = await openCatalog(t, { clock, store: openMemoryStore({ clock }) })
    await catalog.execute(memberAlive({ info: { ...agentInfo('n1', '2'), server: true }, tags: {} }))
    const notes = await catalog.restore((await lost.catalog.save()).entries)
    t.match(notes, ['no lock can be acquired for'])
    const isAcquired = async (command: CatalogCommand<unknown>) => (await catalog.execute(command)).result
    t.equal(await isAcquired(acquire('a')), true, 'the holder in the snapshot retains its lock')
    await catalog.execute(release('a'))
    t.equal(await isAcquired(acquire('b')), true, 'its release frees the lock at once')
    t.equal(await isAcquired(kvAcquire(kvData('new', 'b'), uuid('b'))), false)
    await clock.advance(expectedSeconds * 1000 - 1000)
    t.equal(await isAcquired(other), false)
    await clock.advance(2000)
    t.equal(await isAcquired(other), true)
  })

void t.test('a semaphore still lists the holders whose programs may run', async t => {
  const data = (name: string, value = '') => ({ ...kvData(`slots/${name}`, value), flags: semaphoreFlags })
  const hold = (name: string) => [kvAcquire(data(name), uuid(name)), kvPut(data('.lock', name))]
  const holdAsC = [session('c', 'delete'), ...hold('c')]
  const outcome = async (before: Commands, after: Commands, during?: Commands) => {
    const { catalog } = await restored(t, before, after, during)
    return [...catalog.kv.below('slots/')].map(({ key, value }) => `${key}=${value.toString()}`)
  }
  t.strictSame(await outcome([], holdAsC), ['slots/.lock=c'], 'a dropped holder')
  t.strictSame(await outcome(holdAsC, [end('c')]), ['slots/.lock=c'], 'a holder in its lock delay')
  t.strictSame(await outcome([], hold('b')), ['slots/.lock=b', 'slots/b='], 'a surviving holder')
  t.strictSame(await outcome([], [kvPut(data('.lock'))], hold('b')), ['slots/.lock=b', 'slots/b='], 'a new holder')
  t.strictSame(await outcome([], [kvPut(data('.lock'))]), [], 'an unused semaphore is replaced')
})

void t.test('a restored session ends if its check has been removed', async t => {
  const checks = [{ id: 'disk', name: 'disk', status: 'passing' as const }]
  const { catalog } = await restored(
    t,
    [register({ node: 'n1', address: '192.0.2.1', skipNodeUpdate: true, checks }), session('c', 'release', ['disk'])],
    [deregister({ node: 'n1', checkId: 'disk' })],
  )
  t.strictSame(
    catalog.sessions.all().map(({ name }) => name),
    ['a', 'b'],
  )
})
