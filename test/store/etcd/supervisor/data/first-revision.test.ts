import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { seedDatabase } from '../../../../../src/store/etcd/supervisor/data/seed-database.js'
import { openEtcdStore } from '../../../../../src/store/index.js'
import { until } from '../../../../support/until.js'
import { addLearner, openChild, type Child } from '../support/child.js'

const revisionOf = async ({ process }: Child): Promise<number> => (await process.admin.status()).revision

void t.test('a new etcd cluster starts at a given revision, and so does a member that joins it', async t => {
  const revision = 5_000_000_000
  const first = await openChild(t)
  await first.process.start({ how: 'bootstrap', revision })
  const store = openEtcdStore({ connection: { endpoints: [first.process.endpoint] }, prefix: 'muster/' })
  await store.load()
  const written = await store.commit({ when: [], then: [{ kind: 'put', key: 'a', value: Buffer.from('1') }] })
  await store.close()
  t.ok(written.revision > revision)

  const second = await openChild(t, { name: 'n2' })
  // Left by a bootstrap that was killed before etcd started.
  const leftover = path.join(second.directory, 'data/member/snap/db')
  fs.mkdirSync(path.dirname(leftover), { recursive: true })
  fs.writeFileSync(leftover, seedDatabase(7))
  await addLearner(t, first, second)
  const log = fs.readFileSync(path.join(second.directory, 'etcd.log'), 'utf8')
  t.notOk(log.includes('failed to publish'), 'after the snapshot, it serves clients without waiting for a timeout')
  const applied = (await first.process.admin.status()).appliedIndex
  await until('the learner catches up', async () => (await second.process.admin.status()).appliedIndex >= applied)
  t.equal(await revisionOf(second), await revisionOf(first))
  t.ok(fs.existsSync(path.join(second.directory, 'former-1/member/snap/db')), 'the leftover is moved aside')
})
