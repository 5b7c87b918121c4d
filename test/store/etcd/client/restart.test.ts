import t from 'tap'
import { revision, type PauseWrites } from '../../../../src/store/index.js'
import { startEtcd } from '../../../support/etcd.js'
import { until } from '../../../support/until.js'
import { codeOf, loadAndWatch, opened, killAndRestart, loadEntries } from './opened.js'
import { plain } from '../../model.js'
import { put } from '../../suite.js'

void t.test('no acknowledged write is lost or applied twice when etcd is killed and restarted', async t => {
  let etcd = await startEtcd(t)
  const { store } = opened(t, [etcd.socket])
  const follower = await loadAndWatch(store)
  const counts = new Map<number, number>()
  const outcomes = new Map<string, number>()
  let stop = false
  // Each writer increments its own key with check-and-set, and reads the key again after an unknown outcome.
  const writers = Array.from({ length: 20 }, async (_, writer) => {
    let known = 0
    let count = 0
    while (!stop) {
      const key = `count/${writer}`
      try {
        const { ok, revision: at } = await store.commit({
          when: [known === 0 ? { test: 'absent', key } : { test: 'unmodified', key, modified: revision(known) }],
          then: [put(key, `${count + 1}`)],
        })
        if (!ok) throw new Error(`${key} was written by someone else, or twice`)
        known = at
        count++
        outcomes.set('ok', (outcomes.get('ok') ?? 0) + 1)
      } catch (reason) {
        outcomes.set(codeOf(reason), (outcomes.get(codeOf(reason)) ?? 0) + 1)
        if (codeOf(reason) !== 'STORE_UNCERTAIN') throw reason
        await store.barrier()
        const entry = follower.entries.get(key)
        known = entry?.modified ?? 0
        count = Number(Buffer.from(entry?.value ?? []).toString() || 0)
      }
    }
    counts.set(writer, count)
  })
  for (let round = 0; round < 4; round++) {
    const seen = outcomes.get('ok') ?? 0
    await until('writes succeed', () => (outcomes.get('ok') ?? 0) > seen + 200)
    etcd = await killAndRestart(etcd)
  }
  const seen = outcomes.get('ok') ?? 0
  await until('writes succeed', () => (outcomes.get('ok') ?? 0) > seen + 200)
  stop = true
  await Promise.all(writers)
  for (const [writer, count] of counts)
    t.equal(Buffer.from(follower.entries.get(`count/${writer}`)?.value ?? []).toString(), `${count}`)
  t.strictSame(plain(follower.entries.values()), await loadEntries(store))
  t.comment([...outcomes].map(([code, count]) => `${code}: ${count}`).join(', '))
})

void t.test('no write fails when writes are paused for a planned etcd restart', async t => {
  const etcd = await startEtcd(t)
  let pauseWrites: PauseWrites | undefined
  const setWritePauser = (given: PauseWrites): void => {
    pauseWrites = given
  }
  const { store } = opened(t, [], { connection: { endpoints: [etcd.socket], setWritePauser } })
  await loadAndWatch(store)
  let stop = false
  let done = 0
  const writers = Array.from({ length: 10 }, async (_, writer) => {
    for (let i = 0; !stop; i++) {
      const key = `w/${writer}/${i}`
      t.ok((await store.commit({ when: [{ test: 'absent', key }], then: [put(key, 'x')] })).ok)
      done++
    }
  })
  await until('writes succeed', () => done > 100)
  const release = await pauseWrites?.()
  const held = done
  await etcd.stop()
  await killAndRestart(etcd)
  t.equal(done, held, 'no write completes during the pause')
  release?.()
  await until('writes succeed again', () => done > held + 100)
  stop = true
  await Promise.all(writers)
})
