import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { loopbackHost } from '../../../support/agent-host.js'
import { temporaryDirectory } from '../../../support/temporary-directory.js'
import { until } from '../../../support/until.js'
import { caught, livingPid, openChild } from './support/child.js'
import { openRemoteChild } from './support/remote-child.js'

void t.test('etcd survives a killed agent, and the next agent adopts it', async t => {
  const directory = path.join(temporaryDirectory(t), 'etcd')
  const host = await loopbackHost()
  const remote = openRemoteChild(t, host, directory, 'n1')
  await remote.start({ how: 'bootstrap' })
  await until('etcd runs', async () => (await remote.state()) === 'running')
  const { cluster } = await remote.status()
  const pid = livingPid(directory)
  const next = await openChild(t, { directory, address: host.address })
  t.match(
    await caught(next.process.start({ how: 'restart' })),
    { code: 'ETCD_LOCKED', hint: /stop that agent/ },
    'two agents never share a directory',
  )
  const written = (): readonly string[] => fs.readFileSync(path.join(directory, 'etcd.log'), 'utf8').trim().split('\n')
  await until('the agent has read all log lines of etcd', async () => {
    const { length } = written()
    return (await remote.lines()).length >= length
  })
  await remote.kill()
  t.equal(livingPid(directory), pid, 'etcd still runs')

  await next.process.start({ how: 'restart' })
  await until('etcd runs', () => next.process.state === 'running')
  t.equal(livingPid(directory), pid, 'the same process')
  t.equal((await next.process.admin.status()).cluster, cluster)
  await next.process.admin.clearNoSpaceAlarm()
  const messages = new Set(next.log.lines.map(({ message }) => message))
  t.notOk(messages.has('starting an etcd server'), 'lines that the previous agent logged are not repeated')

  process.kill(pid ?? 0, 'SIGKILL')
  await until('etcd is restarted', () => {
    // Read the PID once, since the process may exit between two reads.
    const living = livingPid(directory)
    return living !== undefined && living !== pid && next.process.state === 'running'
  })
  t.match(next.log.messages('error'), ['etcd exited; restarting'])
  await next.process.stop()
  t.equal(livingPid(directory), undefined)
  t.equal(next.log.lines.filter(({ message }) => message === 'closed etcd server').length, 1, 'logged to the end')
})

void t.test('a running etcd with outdated flags is restarted instead of adopted', async t => {
  const directory = path.join(temporaryDirectory(t), 'etcd')
  const host = await loopbackHost()
  const remote = openRemoteChild(t, host, directory, 'n1')
  await remote.start({ how: 'bootstrap' })
  await until('etcd runs', async () => (await remote.state()) === 'running')
  const pid = livingPid(directory)
  await remote.kill()
  const moved = await loopbackHost()
  const next = await openChild(t, { directory, address: moved.address, raftMultiplier: 1 })
  await next.process.start({ how: 'restart' })
  await until('etcd runs', () => next.process.state === 'running')
  t.not(livingPid(directory), pid)
  t.match(
    await until('the cluster knows the new address', async () => {
      const members = await next.process.admin.members(false)
      return members[0]?.peerUrls[0] === next.process.peerUrl && members
    }),
    [{ name: 'n1', peerUrls: [next.process.peerUrl] }],
  )
})

void t.test('the data of an orphaned etcd can be discarded only after that etcd is stopped', async t => {
  const directory = path.join(temporaryDirectory(t), 'etcd')
  const host = await loopbackHost()
  const remote = openRemoteChild(t, host, directory, 'n1')
  await remote.start({ how: 'bootstrap' })
  await remote.kill()
  const next = await openChild(t, { directory, address: host.address })
  t.throws(
    () => {
      next.process.discardData()
    },
    { code: 'ETCD_FAILED' },
    'discard fails while etcd runs',
  )
  await next.process.start({ how: 'restart' })
  await next.process.stop()
  next.process.discardData()
  t.equal(livingPid(directory), undefined)
  await next.process.start({ how: 'bootstrap' })
})
