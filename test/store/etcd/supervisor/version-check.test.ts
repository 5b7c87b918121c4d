import t from 'tap'
import { MusterError } from '../../../../src/lib/errors.js'
import { databaseFile, hasSameFlags, learnerArguments } from '../../../../src/store/etcd/supervisor/arguments.js'
import { storedLearners } from '../../../../src/store/etcd/supervisor/data/read-database.js'
import { until } from '../../../support/until.js'
import { identityBy, livingPid, openChild } from './support/child.js'

const conflict = new MusterError('ETCD_VERSION', 'it is too new', { hint: 'install another one' })

void t.test("etcd's versions are read from an encrypted peer port, and from its data once it has stopped", async t => {
  const identity = identityBy('n1', [Buffer.alloc(32, 1).toString('base64')])
  const { process: etcd } = await openChild(t, { identity, raftMultiplier: 1 })
  t.equal(await etcd.storedClusterVersion(), undefined)
  await etcd.start({ how: 'bootstrap' })
  const version = await etcd.programVersion()
  const agreed = await until('the cluster has a version', () => etcd.clusterVersion())
  t.ok(version.startsWith(`${agreed}.`))
  t.strictSame(await etcd.peerVersions(etcd.peerUrl), { version, agreed })
  await etcd.stop()
  t.equal(await etcd.storedClusterVersion(), agreed)
  t.equal(etcd.pendingVersion, version)
})

void t.test('a version conflict prevents every launch, and fails every start except a restart', async t => {
  const { process: etcd, directory } = await openChild(t, { raftMultiplier: 1 })
  await etcd.start({ how: 'bootstrap' })
  await until('etcd runs', () => etcd.state === 'running')
  etcd.setVersionCheck(() => Promise.reject(conflict))
  const pid = livingPid(directory)
  if (pid !== undefined) process.kill(pid, 'SIGKILL')
  await until('the automatic restart is rejected', () => etcd.lastFailure?.reason === conflict.message)
  await etcd.stop()
  await t.rejects(etcd.start({ how: 'force-new-cluster' }), { code: 'ETCD_VERSION' })
  await etcd.start({ how: 'restart' })
  t.equal(etcd.state, 'restarting')
  t.strictSame(etcd.lastFailure, { reason: conflict.message, hint: conflict.hint })
  t.equal(livingPid(directory), undefined)
})

void t.test('etcd 3.6 is allowed as many learners as its database lists', async t => {
  const { process: etcd, directory, address } = await openChild(t, { raftMultiplier: 1 })
  await etcd.start({ how: 'bootstrap' })
  await until('etcd adds a learner', () => etcd.admin.addLearner([`http://${address}:2381`]))
  await etcd.stop()
  t.equal(await storedLearners(databaseFile(directory)), 1)
  t.strictSame(learnerArguments(1, '3.6.6'), [])
  t.strictSame(learnerArguments(2, '3.5.16'), [])
  t.strictSame(learnerArguments(2, '3.6.6'), ['--max-learners=2'])
  t.ok(hasSameFlags(learnerArguments(2, '3.6.6'), []), 'the next agent adopts that etcd')
})
