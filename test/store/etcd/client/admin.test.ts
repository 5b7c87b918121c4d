import t from 'tap'
import { milliseconds } from '../../../../src/lib/time/duration.js'
import { MusterError } from '../../../../src/lib/errors.js'
import { openEtcdAdmin } from '../../../../src/store/index.js'
import { EmptyArray } from '../../../support/empty.js'
import { startEtcd, startEtcdCluster } from '../../../support/etcd.js'
import { until } from '../../../support/until.js'

/**
 * Retries a membership change that gets no response. etcd responds to a change before Raft marks it as applied, and
 * Raft silently drops another change that arrives in between.
 */
async function withRetries<Result>(change: () => Promise<Result>, attempts = 4): Promise<Result> {
  try {
    return await change()
  } catch (error) {
    if (attempts === 1 || !(error instanceof MusterError) || error.code !== 'STORE_UNREACHABLE') throw error
    return withRetries(change, attempts - 1)
  }
}

void t.test('the etcd admin client reports the status, and adds, updates and removes members', async t => {
  const etcd = await startEtcd(t)
  for (const [turn, endpoint] of [etcd.endpoint, etcd.socket].entries()) {
    const admin = openEtcdAdmin({ endpoints: [endpoint] })
    t.teardown(() => {
      admin.close()
    })
    const status = await until('etcd has a leader', async () => {
      const status = await admin.status()
      return status.leader !== '' && status
    })
    t.match(status, { leader: status.member, learner: false, version: /^3\./, alarms: EmptyArray })
    t.match(status.member, /^[0-9a-f]+$/)
    t.ok(status.term > 0 && status.raftIndex > 0 && status.appliedIndex > 0 && status.size > 0 && status.revision === 1)
    const alone = { id: status.member, name: 'm1', peerUrls: [etcd.peerUrl], learner: false }
    t.strictSame(await admin.members(true), [alone])
    const before = `http://127.0.0.1:${9 + turn}`
    const after = 'http://127.0.0.1:19'
    const { member, members } = await withRetries(() => admin.addLearner([before]))
    t.matchStrict(member, { name: '', peerUrls: [before], learner: true })
    t.strictSame(new Set(members.map(({ id }) => id)), new Set([status.member, member.id]))
    await t.rejects(admin.promote(member.id), { code: 'STORE_REFUSED', message: /learner/ })
    await withRetries(() => admin.update(member.id, [after]))
    t.strictSame((await admin.members(false)).find(({ id }) => id === member.id)?.peerUrls, [after])
    await withRetries(() => admin.remove(member.id))
    await t.rejects(
      withRetries(() => admin.remove(member.id)),
      { code: 'STORE_REFUSED' },
    )
    await admin.clearNoSpaceAlarm()
    await admin.defragment()
    t.strictSame(await admin.members(true), [alone])
  }
})

void t.test('the etcd admin client reports an unreachable endpoint, and then uses the next endpoint', async t => {
  const etcd = await startEtcd(t)
  const admin = openEtcdAdmin(
    { endpoints: ['http://127.0.0.1:9', 'unix:///nowhere/at/all', etcd.endpoint] },
    { timeout: milliseconds(1000) },
  )
  t.teardown(() => {
    admin.close()
  })
  await t.rejects(admin.status(), { code: 'STORE_UNREACHABLE', message: /127\.0\.0\.1:9/ })
  await t.rejects(admin.members(false), { code: 'STORE_UNREACHABLE' })
  t.equal((await admin.members(false)).length, 1)
})

void t.test('the etcd admin client transfers leadership, and fails with STORE_NO_LEADER without a quorum', async t => {
  const [one, two] = await startEtcdCluster(t, 2)
  if (one === undefined || two === undefined) throw new Error('expected two members')
  const [admin, other] = [one, two].map(({ endpoint }) =>
    openEtcdAdmin({ endpoints: [endpoint] }, { timeout: milliseconds(2000) }),
  )
  if (admin === undefined || other === undefined) throw new Error('expected two members')
  t.teardown(() => {
    admin.close()
    other.close()
  })
  const { leader } = await until('there is a leader', async () => {
    const status = await admin.status()
    return status.leader !== '' && status
  })
  const [leading, following] = (await admin.status()).member === leader ? [admin, other] : [other, admin]
  const to = (await following.status()).member
  await leading.moveLeader(to)
  await until('leadership is transferred', async () => (await admin.status()).leader === to)
  await two.stop('SIGKILL')
  await until('the leader is lost', async () => (await admin.status()).leader === '')
  t.equal((await admin.members(false)).length, 2, 'the local member list needs no quorum')
  await t.rejects(admin.members(true), { code: 'STORE_NO_LEADER', status: 500, message: 'No cluster leader' })
  await t.rejects(admin.remove(to), { code: 'STORE_NO_LEADER' })
})
