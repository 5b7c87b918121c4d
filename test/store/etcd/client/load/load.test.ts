import { setTimeout } from 'node:timers/promises'
import t, { type Test } from 'tap'
import { systemClock, type Clock } from '../../../../../src/lib/async/clock.js'
import { EtcdChannel } from '../../../../../src/store/etcd/client/channel.js'
import { methods } from '../../../../../src/store/etcd/client/protocol/methods.js'
import type { Snapshot } from '../../../../../src/store/index.js'
import { cuttableProxy } from '../../../../support/cuttable-proxy.js'
import { startEtcd } from '../../../../support/etcd.js'
import { until } from '../../../../support/until.js'
import { Follower, plain } from '../../../model.js'
import { always, put, remove } from '../../../suite.js'
import { loadEntries, opened } from '../opened.js'

const size = 20_000

/** An etcd with `size` keys, and a writer that can compact all history after each write. */
async function setUp(t: Test) {
  const etcd = await startEtcd(t, { args: ['--max-txn-ops=10000'] })
  const { store: writer } = opened(t, [etcd.endpoint])
  const channel = new EtcdChannel({ endpoints: [etcd.endpoint] })
  t.teardown(() => {
    channel.close()
  })
  for (let first = 0; first < size; first += 500)
    await writer.commit(always(...Array.from({ length: 500 }, (_, at) => put(`k/${first + at}`))))
  const compact = (revision: number) => channel.call(methods.compact, { revision, physical: false }, { timeout: 5000 })
  const compactingDuring = async <Result>(write: () => Promise<number>, work: Promise<Result>): Promise<Result> => {
    const state = { isDone: false }
    const finished = work.finally(() => (state.isDone = true))
    while (!state.isDone) {
      await compact(await write())
      await setTimeout(10)
    }
    return await finished
  }
  return { etcd, writer, channel, compact, compactingDuring }
}

void t.test('every kind of load finishes with an exact state while etcd is written and compacted', async t => {
  const { etcd, writer, compact, compactingDuring } = await setUp(t)
  const { hostname: host, port } = new URL(etcd.endpoint)
  const proxy = await cuttableProxy(t, { host, port: Number(port) })
  const history = { changes: 2, bytes: 1e6, deletions: 10_000 }
  const { store } = opened(t, [`http://127.0.0.1:${proxy.port}`], { history })
  const initial = await writer.load()
  const revisions: number[] = []
  const writesOf = (round: number) => [remove(`k/${1000 + round}`), put(`a/${round}`), put('k/9999', `${round}`)]
  const write = async (): Promise<number> => {
    const { revision } = await writer.commit(always(...writesOf(revisions.length)))
    revisions.push(revision)
    return revision
  }
  const assertExact = ({ revision, entries }: Snapshot, name: string): void => {
    const rounds = revisions.filter(written => written <= revision)
    const deleted = new Set(rounds.map((_, round) => `k/${1000 + round}`))
    const keys = new Set([
      ...initial.entries.map(({ key }) => key).filter(key => !deleted.has(key)),
      ...rounds.map((_, round) => `a/${round}`),
    ])
    t.equal(entries.map(({ key }) => key).join(), [...keys].sort().join(), name)
    t.equal(entries.at(-1)?.modified, rounds.at(-1), name)
  }

  const first = await compactingDuring(write, store.load())
  assertExact(first, 'the first load')
  assertExact(await compactingDuring(write, store.load()), 'a later load')
  assertExact(await compactingDuring(write, store.load({ local: true })), 'a local load')

  const follower = new Follower(first)
  const catchUp = (name: string) => {
    const target = revisions.at(-1) ?? 0
    return compactingDuring(
      write,
      until(name, () => follower.revision >= target),
    )
  }
  store.watch(first.revision, follower.on)
  await catchUp('a watcher that is behind the history catches up')
  proxy.cut()
  await write()
  await compact(await write())
  proxy.restore()
  await catchUp('the store reloads after its watch has missed changes')
  await store.barrier()
  t.strictSame(plain(follower.entries.values()), await loadEntries(writer))
})

void t.test('a load survives the compaction of writes outside its prefix, and reports its progress', async t => {
  const { etcd, channel, compactingDuring } = await setUp(t)
  let skippedMs = 0
  const clock: Clock = { ...systemClock, monotonic: () => systemClock.monotonic() + (skippedMs += 400) }
  const { store, events } = opened(t, [etcd.endpoint], { clock })
  const success = [{ requestPut: { key: Buffer.from('other'), value: Buffer.alloc(0) } }]
  const write = async (): Promise<number> => {
    return (await channel.call(methods.txn, { compare: [], success }, { timeout: 5000 })).header.revision
  }
  const { entries } = await compactingDuring(write, store.load())
  t.equal(entries.length, size)
  const messages = events.filter(({ kind }) => kind === 'load-progress').map(({ message }) => message)
  t.match(messages[0], /^loading the store from etcd: \d+ of about 20000 keys$/)
  t.match(messages.at(-1), /^loaded 20000 keys from etcd in \d+s$/)
})
