import t from 'tap'
import { startEtcd } from '../../../support/etcd.js'
import { until } from '../../../support/until.js'
import { loadAndWatch, opened } from './opened.js'
import { always, put } from '../../suite.js'

void t.test('two stores on one etcd prefix lose no update, and a store with another prefix sees nothing', async t => {
  const etcd = await startEtcd(t)
  const pair = [opened(t, [etcd.endpoint]).store, opened(t, [etcd.socket]).store]
  const { store: stranger } = opened(t, [etcd.socket], { prefix: 'm' })
  const { store: neighbour } = opened(t, [etcd.socket], { prefix: 'm0' })
  const seen = await loadAndWatch(neighbour)
  await stranger.load()
  const followers = await Promise.all(pair.map(loadAndWatch))
  const rounds = 30
  await Promise.all(
    pair.flatMap((store, i) =>
      Array.from({ length: 4 }, async () => {
        for (let won = 0; won < rounds;) {
          const follower = followers[i]
          const entry = follower?.entries.get('count')
          const next = Number(Buffer.from(entry?.value ?? []).toString() || 0) + 1
          const { ok, revision: at } = await store.commit({
            when: [
              entry === undefined
                ? { test: 'absent', key: 'count' }
                : { test: 'unmodified', key: 'count', modified: entry.modified },
            ],
            then: [put('count', `${next}`), put(`by/${i}`, `${next}`)],
          })
          if (ok) won++
          else await until('the conflicting write is seen', () => (follower?.revision ?? 0) >= at)
        }
      }),
    ),
  )
  t.equal(
    Buffer.from((await pair[0]?.load())?.entries.find(({ key }) => key === 'count')?.value ?? []).toString(),
    `${2 * 4 * rounds}`,
  )
  await neighbour.barrier()
  t.strictSame([...seen.entries.keys()], [])
  t.strictSame((await neighbour.load()).entries, [])
  const whole = (await stranger.load()).entries.map(({ key }) => key)
  t.strictSame(
    ['/by/0', '/by/1', '/count'].filter(key => !whole.includes(key)),
    [],
    'the prefix "m" also covers the keys under "m/"',
  )
  await neighbour.commit(always({ kind: 'delete-range', from: '', to: '' }))
  t.equal((await pair[0]?.load())?.entries.length, 3, 'a full delete spares other prefixes')
})
