import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { parseLine } from '../../../../src/store/etcd/supervisor/logs/log-line.js'
import { milliseconds } from '../../../../src/lib/time/duration.js'
import { openEtcdStore } from '../../../../src/store/index.js'
import { killAll, processesOf } from '../../../support/processes.js'
import { RecordingMetrics } from '../../../support/recording-metrics.js'
import { until } from '../../../support/until.js'
import { caught, livingPid, addLearner, openChild } from './support/child.js'

void t.test('a single etcd member can be bootstrapped, restarted and discarded in a private directory', async t => {
  const metrics = new RecordingMetrics()
  const etcd = await openChild(t, { metrics })
  t.equal(etcd.process.hasData, false)
  t.equal(etcd.process.state, 'stopped')
  await etcd.process.start({ how: 'bootstrap' })
  t.equal(etcd.process.hasData, true)
  await until('etcd runs', () => etcd.process.state === 'running')
  const status = await etcd.process.admin.status()
  t.equal(status.leader, status.member)
  t.strictSame(etcd.states, ['starting', 'running'])
  t.equal(fs.statSync(etcd.directory).mode & 0o777, 0o700)
  t.match(
    await until('the member list is saved', () => etcd.process.lastMembers.length > 0 && etcd.process.lastMembers),
    [{ name: 'n1', peerUrls: [etcd.process.peerUrl] }],
  )
  t.match(await caught(etcd.process.start({ how: 'restart' })), { code: 'ETCD_FAILED' }, 'etcd is already running')
  t.throws(
    () => {
      etcd.process.discardData()
    },
    { code: 'ETCD_FAILED' },
  )

  await etcd.process.stop()
  t.equal(etcd.process.state, 'stopped')
  t.equal(livingPid(etcd.directory), undefined)
  await etcd.process.start({ how: 'restart' })
  await until('etcd runs again', () => etcd.process.state === 'running')
  t.match(await etcd.process.admin.status(), { member: status.member, cluster: status.cluster })

  await etcd.process.stop()
  etcd.process.discardData()
  t.equal(etcd.process.hasData, false)
  t.strictSame(etcd.process.lastMembers, [])
  t.match(await caught(etcd.process.start({ how: 'restart' })), { code: 'ETCD_FAILED', message: /no etcd member data/ })
  await etcd.process.start({ how: 'bootstrap' })
  t.not(
    (
      await until(
        'the new etcd runs',
        async () => etcd.process.state === 'running' && (await etcd.process.admin.status()),
      )
    ).cluster,
    status.cluster,
    'another cluster',
  )
  await etcd.process.stop()
  etcd.process.discardData()
  t.strictSame(
    fs.readdirSync(etcd.directory).filter(name => name.startsWith('former-')),
    ['former-2'],
    'only the latest discarded data is retained',
  )
})

void t.test('etcd rejects a 10 MiB transaction, and can restart after the largest transaction it accepts', async t => {
  const etcd = await openChild(t)
  await etcd.process.start({ how: 'bootstrap' })
  const store = openEtcdStore({
    connection: { endpoints: [etcd.process.endpoint] },
    prefix: 'p/',
    holdTimeout: milliseconds(5000),
  })
  t.teardown(() => store.close())
  const put = (size: number) =>
    store.commit({ when: [], then: [{ kind: 'put', key: 'k', value: Buffer.alloc(size, 'x') }] })
  let size = 10 * 1024 * 1024
  t.match(await caught(put(size)), { code: 'STORE_TOO_LARGE', status: 413 })
  // Find the largest value that etcd accepts, to within 1 KiB.
  while (
    await put(size).then(
      () => false,
      () => true,
    )
  )
    size -= 1024
  t.ok(size > 10_400_000)
  killAll(processesOf([etcd.directory], 'etcd'))
  await etcd.process.stop()
  await etcd.process.start({ how: 'restart' })
  await until('etcd runs again', () => etcd.process.state === 'running')
  t.equal((await until('the store loads', () => store.load().catch(() => undefined))).entries[0]?.value.length, size)
})

void t.test('etcd is stopped when its directory is moved or replaced, since its writes would be lost', async t => {
  const etcd = await openChild(t)
  await etcd.process.start({ how: 'bootstrap' })
  await until('etcd runs', () => etcd.process.state === 'running')
  const pid = livingPid(etcd.directory)
  const away = `${etcd.directory}.away`
  fs.renameSync(etcd.directory, away)
  fs.mkdirSync(etcd.directory)
  fs.copyFileSync(path.join(away, 'owner.json'), path.join(etcd.directory, 'owner.json'))
  await until('etcd is stopped', () => etcd.process.state === 'failed')
  t.ok(pid)
  t.equal(livingPid(etcd.directory), undefined)
  t.match(etcd.log.lines.find(({ level }) => level === 'error')?.fields, {
    reason: /its directory was removed, moved away or replaced/,
    hint: /put the directory back/,
  })
  await etcd.process.stop()
  t.ok(fs.existsSync(path.join(etcd.directory, 'owner.json')), 'the replacement directory is not modified')
  fs.rmSync(etcd.directory, { recursive: true })
  fs.renameSync(away, etcd.directory)
  await etcd.process.start({ how: 'restart' })
  await until('etcd runs again', () => etcd.process.state === 'running')
})

void t.test('a failure to persist the etcd member list is logged once and retried', async t => {
  const etcd = await openChild(t)
  const inTheWay = path.join(etcd.directory, 'members.json.tmp')
  fs.mkdirSync(inTheWay)
  await etcd.process.start({ how: 'bootstrap' })
  await until('the failure is logged', () =>
    etcd.log.messages('warn').includes('failed to persist the list of members; retrying'),
  )
  fs.rmdirSync(inTheWay)
  t.match(
    JSON.parse(await until('it is saved', () => fs.readFileSync(path.join(etcd.directory, 'members.json'), 'utf8'))),
    [{ name: 'n1' }],
  )
  t.equal(etcd.log.messages('warn').filter(message => message.includes('list of members')).length, 1)
})

void t.test("every line of etcd's log is copied to the agent's log once, with expected warnings at debug", async t => {
  const etcd = await openChild(t)
  await etcd.process.start({ how: 'bootstrap' })
  await until('etcd runs', () => etcd.process.state === 'running')
  await etcd.process.stop()
  const logged = fs
    .readFileSync(path.join(etcd.directory, 'etcd.log'), 'utf8')
    .trim()
    .split('\n')
    .map(line => parseLine(line).message)
  t.ok(logged.length > 20)
  t.strictSame(
    etcd.log.lines.filter(({ message }) => logged.includes(message)).map(({ message }) => message),
    logged,
  )
  t.strictSame(
    etcd.log.lines.filter(({ level }) => level === 'error'),
    [],
  )
  t.strictSame(
    etcd.log.lines
      .filter(({ message }) => message === 'simple token is not cryptographically signed')
      .map(({ level }) => level),
    ['debug'],
  )
})

void t.test('a second etcd joins as a learner, is promoted, and is not restarted after its removal', async t => {
  const first = await openChild(t)
  await first.process.start({ how: 'bootstrap' })
  const { second, id } = await addLearner(t, first)
  await first.process.admin.promote(id)
  await until('both vote', async () => (await second.process.admin.members(false)).every(({ learner }) => !learner))
  await until('both members are saved', () => second.process.lastMembers.length === 2)
  await first.process.admin.remove(id)
  await until('the second member detects its removal', () => second.process.state === 'removed')
  t.equal(livingPid(second.directory), undefined, 'the removed member is not restarted')
  t.strictSame(second.log.messages('error'), [])
  // It learns of its removal from its peer, either during the start or right after it.
  const rejection: unknown = await second.process.start({ how: 'restart' }).then(
    () => undefined,
    (error: unknown) => error,
  )
  t.match(rejection ?? { code: 'ETCD_REMOVED' }, { code: 'ETCD_REMOVED' })
  await until('the removal is detected again', () => second.process.state === 'removed')
  await second.process.stop()
  second.process.discardData()
  const again = await addLearner(t, first, second)
  t.ok(again.id, 'it rejoins with empty data')
})

void t.test('an etcd without a quorum reports its Raft status, and can be forced into a new cluster', async t => {
  const first = await openChild(t)
  await first.process.start({ how: 'bootstrap' })
  const { second, id } = await addLearner(t, first)
  await first.process.admin.promote(id)
  const before = await second.process.admin.status()
  await second.process.stop()
  await first.process.stop()
  await second.process.start({ how: 'restart' })
  t.equal(second.process.state, 'starting')
  const status = await second.process.admin.status()
  t.matchStrict(status, { leader: '', member: before.member, cluster: before.cluster, learner: false })
  t.ok(status.raftIndex >= before.raftIndex && status.term >= before.term)
  await until(
    'etcd has replayed its log',
    async () =>
      (await second.process.admin.members(false))
        .map(({ name }) => name)
        .sort()
        .join() === 'n1,n2',
  )
  await second.process.stop()
  await second.process.start({ how: 'force-new-cluster' })
  await until('the new cluster runs', () => second.process.state === 'running')
  await until('the member is the leader', async () => (await second.process.admin.status()).leader !== '')
  t.strictSame(
    (await second.process.admin.members(true)).map(({ name }) => name),
    ['n2'],
  )
  await until(
    'the member list has its peer URL',
    async () => (await second.process.admin.members(true))[0]?.peerUrls[0] === second.process.peerUrl,
  )
})

void t.test('a crashed etcd is restarted with backoff, and its last log lines are reported', async t => {
  const metrics = new RecordingMetrics()
  const etcd = await openChild(t, { metrics })
  await etcd.process.start({ how: 'bootstrap' })
  await until('etcd runs', () => etcd.process.state === 'running')
  const { cluster } = await etcd.process.admin.status()
  for (let round = 1; round <= 2; round++) {
    const pid = livingPid(etcd.directory) ?? 0
    process.kill(pid, 'SIGKILL')
    await until(
      'a new etcd process runs',
      () =>
        etcd.process.state === 'running'
        && livingPid(etcd.directory) !== pid
        && livingPid(etcd.directory) !== undefined,
    )
    t.equal((await etcd.process.admin.status()).cluster, cluster)
    t.equal(metrics.values.get('etcd.restarts'), round)
  }
  const reports = etcd.log.lines.filter(({ message }) => message === 'etcd exited; restarting')
  t.strictSame(
    reports.map(({ fields }) => fields.after),
    [0.1, 0.2],
    'the restart delay doubles',
  )
  t.match(reports[0]?.fields, { reason: 'it was terminated by SIGKILL' })
  t.ok((reports[0]?.fields.lines as readonly string[]).length > 0)
})

void t.test('etcd with a damaged database fails to start, and the error has a hint', async t => {
  const etcd = await openChild(t)
  await etcd.process.start({ how: 'bootstrap' })
  await until('etcd runs', () => etcd.process.state === 'running')
  await etcd.process.stop()
  const file = path.join(etcd.directory, 'data', 'member', 'snap', 'db')
  const bytes = fs.readFileSync(file)
  bytes.fill(0x5a, 0, 8192)
  fs.writeFileSync(file, bytes)
  t.match(await caught(etcd.process.start({ how: 'restart' })), {
    code: 'ETCD_FAILED',
    message: /its data is damaged/,
    hint: /moves its data aside/,
  })
  t.equal(etcd.process.state, 'failed')
  t.equal(livingPid(etcd.directory), undefined)
})

void t.test('etcd fails to start while its port is in use, and starts once it is free', async t => {
  const one = await openChild(t)
  await one.process.start({ how: 'bootstrap' })
  const other = await openChild(t, { address: one.address })
  t.match(await caught(other.process.start({ how: 'bootstrap' })), { code: 'ETCD_FAILED', message: /port is in use/ })
  await one.process.stop()
  await other.process.start({ how: 'bootstrap' })
  t.equal(other.process.hasData, true)
})
