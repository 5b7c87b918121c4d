import t from 'tap'
import { EtcdHasher, openEtcdAdmin, openEtcdStore } from '../../../../src/store/index.js'
import { startEtcd } from '../../../support/etcd.js'

void t.test('the hash of a revision ignores later writes, and can be read when that revision is compacted', async t => {
  const connection = { endpoints: [(await startEtcd(t)).endpoint] }
  const store = openEtcdStore({ connection, prefix: 'test/' })
  const admin = openEtcdAdmin(connection)
  const hasher = new EtcdHasher(connection)
  t.teardown(async () => {
    hasher.close()
    admin.close()
    await store.close()
  })
  const put = async (value: string) =>
    (await store.commit({ when: [], then: [{ kind: 'put', key: 'a', value: Buffer.from(value) }] })).revision

  const first = await put('1')
  t.equal(await hasher.latestRevision(), first)
  const hash = await hasher.hashAt(first)
  t.equal(hash.compactRevision, -1)
  const second = await put('2')
  t.strictSame(await hasher.hashAt(first), hash)
  t.not((await hasher.hashAt(second)).hash, hash.hash)

  await admin.compact(second)
  t.equal((await hasher.hashAt(second)).compactRevision, second)
  await t.rejects(hasher.hashAt(first), /compacted/)
})
