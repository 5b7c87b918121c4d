import { setTimeout } from 'node:timers/promises'
import t from 'tap'
import { milliseconds } from '../../../../src/lib/time/duration.js'
import { EtcdChannel } from '../../../../src/store/etcd/client/channel.js'
import { methods } from '../../../../src/store/etcd/client/protocol/methods.js'
import { cuttableProxy } from '../../../support/cuttable-proxy.js'
import { startEtcd } from '../../../support/etcd.js'
import { loadAndWatch, opened, loadEntries } from './opened.js'
import { plain } from '../../model.js'
import { always, put, remove } from '../../suite.js'

void t.test('a disconnected etcd watch catches up with the current keys although the history is compacted', async t => {
  const etcd = await startEtcd(t)
  const { hostname: host, port } = new URL(etcd.endpoint)
  const proxy = await cuttableProxy(t, { host, port: Number(port) })
  const { store, events } = opened(t, [`http://127.0.0.1:${proxy.port}`])
  const { store: other } = opened(t, [etcd.endpoint])
  const channel = new EtcdChannel({ endpoints: [etcd.endpoint] })
  t.teardown(() => {
    channel.close()
  })
  await other.load()
  await other.commit(always(...Array.from({ length: 30 }, (_, i) => put(`k/${i}`, 'first'))))
  const follower = await loadAndWatch(store)
  for (let round = 0; round < 100; round++) {
    proxy.cut()
    await other.commit(always(put(`k/${round % 30}`, `${round}`), remove(`k/${(round + 7) % 30}`), put(`new/${round}`)))
    await other.commit(always(remove(`new/${round - 3}`), put('last', `${round}`)))
    await channel.call(methods.compact, { revision: await other.barrier(), physical: false }, { timeout: 5000 })
    proxy.restore()
    await store.commit(always(put('own', `${round}`)))
    const before = plain(follower.entries.values())
    const now = await loadEntries(other)
    if (JSON.stringify(before) !== JSON.stringify(now)) t.strictSame(before, now, `round ${round}`)
  }
  t.strictSame(plain(follower.entries.values()), await loadEntries(other))
  const kinds = events.map(({ kind }) => kind)
  t.ok(kinds.includes('watch-compacted') && kinds.includes('watch-lost') && kinds.includes('watch-resumed'))
})

void t.test('a resumed etcd watch sees a delete at exactly the compacted revision', async t => {
  const etcd = await startEtcd(t)
  const { hostname: host, port } = new URL(etcd.endpoint)
  const proxy = await cuttableProxy(t, { host, port: Number(port) })
  const { store } = opened(t, [`http://127.0.0.1:${proxy.port}`])
  const { store: other } = opened(t, [etcd.endpoint])
  const channel = new EtcdChannel({ endpoints: [etcd.endpoint] })
  t.teardown(() => {
    channel.close()
  })
  await other.commit(always(put('doomed'), put('stays')))
  await other.commit(always(put('warm')))
  const follower = await loadAndWatch(store)
  proxy.cut()
  const { revision } = await other.commit(always(remove('doomed')))
  t.equal(revision, follower.revision + 1, 'the delete is the first revision that the watch misses')
  await channel.call(methods.compact, { revision, physical: true }, { timeout: 5000 })
  proxy.restore()
  await store.barrier()
  t.strictSame([...follower.entries.keys()].sort(), ['stays', 'warm'])
})

void t.test('an idle etcd watch is not reported as lost', async t => {
  const etcd = await startEtcd(t)
  const { store, events } = opened(t, [etcd.endpoint], { silenceTimeout: milliseconds(600) })
  await store.load()
  await setTimeout(2000)
  t.strictSame(events, [])
})
