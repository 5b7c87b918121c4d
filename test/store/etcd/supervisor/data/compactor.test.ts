import t from 'tap'
import { milliseconds } from '../../../../../src/lib/time/duration.js'
import { openEtcdStore } from '../../../../../src/store/index.js'
import { spaceOf } from '../../../../../src/store/etcd/supervisor/index.js'
import { RecordingMetrics } from '../../../../support/recording-metrics.js'
import { until } from '../../../../support/until.js'
import { openChild } from '../support/child.js'

t.test('a full etcd accepts writes again after automatic compaction, or once keys are deleted', async t => {
  const etcd = await openChild(t, { space: { quota: 8 * 1024 * 1024, headroom: 8 * 1024 * 1024 } })
  await etcd.process.start({ how: 'bootstrap' })
  const store = openEtcdStore({
    connection: { endpoints: [etcd.process.endpoint] },
    prefix: 'p/',
    holdTimeout: milliseconds(5000),
  })
  t.teardown(() => store.close())
  const put = (key: string) =>
    store.commit({ when: [], then: [{ kind: 'put', key, value: Buffer.alloc(64 * 1024) }] }).then(
      () => true,
      (error: unknown) => {
        t.match(error, { code: 'STORE_FULL' })
        return false
      },
    )
  // Fills the database faster than the compactor polls.
  const fill = async (key: (i: number) => string): Promise<void> => {
    for (let i = 0; i < 2000; i++) if (!(await put(key(i)))) return
    t.fail('etcd did not reach its quota')
  }
  await fill(() => 'same')
  await until('etcd accepts writes again', () => put('same'))
  const warnings = [
    'defragmenting etcd: the database has reached its quota but has reclaimable space',
    'etcd accepts writes again: its database has free space',
  ]
  // A write can succeed before the compactor has seen the response that clears the alarm.
  await until('the compactor logs its success', () => etcd.log.messages('warn').includes(warnings[1] ?? ''))
  // If etcd frees the compacted space late, it is defragmented again, so a warning may repeat.
  t.strictSame([...new Set(etcd.log.messages('warn').filter(message => warnings.includes(message)))], warnings)
  t.strictSame(
    (await store.load()).entries.map(({ key }) => key),
    ['same'],
  )
  t.ok((await etcd.process.admin.status()).size < 16 * 1024 * 1024)

  await fill(i => `k/${i}`)
  await store.commit({ when: [], then: [{ kind: 'delete-range', from: 'k/', to: 'k0' }] })
  await until('etcd accepts writes again', () => put('other'))
  t.strictSame(
    (await store.load()).entries.map(({ key }) => key),
    ['other', 'same'],
  )
})

t.test("overwriting a key repeatedly does not fill etcd's database", async t => {
  const metrics = new RecordingMetrics()
  const etcd = await openChild(t, { space: spaceOf(256 * 1024 * 1024), metrics })
  await etcd.process.start({ how: 'bootstrap' })
  const store = openEtcdStore({
    connection: { endpoints: [etcd.process.endpoint] },
    prefix: 'p/',
    holdTimeout: milliseconds(5000),
  })
  t.teardown(() => store.close())
  const put = (key: string, size: number) =>
    store.commit({ when: [], then: [{ kind: 'put', key, value: Buffer.alloc(size) }] })
  // Compaction starts 10 s after the database has grown by 1/16 of the quota.
  for (let written = 0; written < 100; written++) await put('large', 1024 * 1024)
  await until('etcd is compacted', () => metrics.values.get('etcd.compactions'))
  await until(
    'the space is reclaimed without another write',
    async () => (await etcd.process.admin.status()).inUse < 40 * 1024 * 1024,
  )
  // On a busy machine etcd warns about slow operations.
  t.strictSame(
    etcd.log.messages('warn').filter(message => !/too long|slow|on time/.test(message)),
    [],
  )
})
