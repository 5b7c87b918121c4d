import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { hasEtcdData } from '../../../src/store/etcd/supervisor/index.js'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { newCluster } from '../../support/cluster.js'
import { etcdOfMinor, type EtcdProgram } from '../../support/other-etcd.js'
import { until } from '../../support/until.js'
import { rawValue } from './raw-value.js'

const using = (program: string) => ({ store: { etcd: { program } } })

const untilLogged = (agent: ClusterAgent, text: string) =>
  until(`${agent.name} logs "${text}"`, () => agent.output.includes(text))

const encryptionKey = (fill: number): string => Buffer.alloc(32, fill).toString('base64')

const untilHealthy = (server: ClusterAgent): Promise<unknown> =>
  until('three healthy voters', async () => {
    const health = await server.get<{ FailureTolerance: number }>('/v1/operator/autopilot/health')
    return health.FailureTolerance === 1
  })

async function restartWith(agent: ClusterAgent, { program }: EtcdProgram): Promise<void> {
  await agent.stop()
  agent.write('etcd.json', using(program))
  await agent.start()
}

void t.test('a cluster forms and upgrades safely when its servers have different minor versions of etcd', async t => {
  const older = await etcdOfMinor('3.4')
  const newer = await etcdOfMinor('3.5')
  if (older === undefined || newer === undefined) {
    t.pass('needs etcd 3.4 and 3.5', { skip: 'set OTHER_ETCD to the one that is not on the PATH' })
    return
  }
  const cluster = newCluster(t)
  const add = async (number: number, { program }: EtcdProgram): Promise<ClusterAgent> => {
    // The lowest node ID bootstraps the cluster.
    const flags = [
      `-node-id=00000000-0000-4000-8000-00000000000${number}`,
      ...cluster.servers.map(({ address }) => `-retry-join=${address}`),
    ]
    const conf = { 'etcd.json': using(program) }
    return (await cluster.add({ name: `s${number}`, role: 'server', expect: 3, flags, conf })).start()
  }
  const servers = [await add(1, newer), await add(2, older), await add(3, older)] as const
  const [first, second, third] = servers

  await t.test('a server with a newer etcd does not bootstrap a cluster that the others cannot join', async t => {
    const conflict = `has etcd ${older.version} and cannot join server s1, which has etcd ${newer.version}`
    for (const server of servers) {
      await untilLogged(server, conflict)
      const ready = await server.api('/v1/agent/ready')
      t.equal(ready.status, 503)
      t.match(await ready.text(), conflict)
      t.notOk(hasEtcdData(path.join(server.dataDir, 'etcd')))
    }
  })

  await t.test('a server with an older etcd bootstraps the cluster, and one with a newer etcd joins', async t => {
    await restartWith(third, newer)
    await restartWith(first, older)
    await untilHealthy(first)
    t.equal(await third.put('/v1/kv/key', 'value'), 'true')
  })

  await t.test('a rolling upgrade of etcd preserves the data', async t => {
    for (const server of [second, first]) {
      await restartWith(server, newer)
      t.equal(await until('the key is readable', () => rawValue(server, 'key')), 'value')
      await untilHealthy(first)
    }
  })

  await t.test('an etcd downgrade is rejected without losing data', async t => {
    const minor = newer.version.split('.').slice(0, 2).join('.')
    await until('the cluster version is raised', () =>
      new RegExp(`updated cluster version.*"to":"${minor}`).test(
        fs.readFileSync(path.join(third.dataDir, 'etcd/etcd.log'), 'utf8'),
      ),
    )
    await untilLogged(
      await add(4, older),
      `has etcd ${older.version} and cannot join the cluster, which has etcd ${minor}`,
    )
    await restartWith(third, older).catch(() => undefined)
    await untilLogged(third, 'etcd cannot be downgraded')
    await restartWith(third, newer)
    t.equal(await until('the key is readable', () => rawValue(third, 'key')), 'value')
    t.notMatch(third.output, 'its data is moved aside')
  })
})

/** Starts three encrypted servers on `minor`, with a key. Skips the test unless there are that version and 3.6. */
async function clusterBefore36(t: Test, minor: string) {
  const newer = await etcdOfMinor('3.6')
  const older = newer && (await etcdOfMinor(minor))
  if (older === undefined || newer === undefined) {
    // CI accepts a skip with this prefix. It cannot install 3.6.
    t.pass(`needs etcd ${minor} and 3.6`, { skip: 'other platform: set OTHER_ETCD to the path of etcd 3.6' })
    return undefined
  }
  const cluster = newCluster(t)
  const add = async (name: string, { program }: EtcdProgram): Promise<ClusterAgent> => {
    const flags = cluster.servers.map(({ address }) => `-retry-join=${address}`)
    const conf = { 'etcd.json': using(program), 'key.json': { encrypt: encryptionKey(1) } }
    return (await cluster.add({ name, role: 'server', expect: 3, flags, conf })).start()
  }
  const servers = [await add('s1', older), await add('s2', older), await add('s3', older)] as const
  await untilHealthy(servers[0])
  t.equal(await servers[0].put('/v1/kv/key', 'value'), 'true')
  return { older, newer, servers, add }
}

void t.test('one server with etcd 3.6 does not harm a cluster on 3.4', async t => {
  const setup = await clusterBefore36(t, '3.4')
  if (setup === undefined) return
  const { older, newer, servers, add } = setup
  const [first, , third] = servers
  const joiner = await add('s4', newer)
  await untilLogged(joiner, `server s4 has etcd ${newer.version} and cannot join`)
  await joiner.stop()

  await restartWith(third, newer)
  await untilLogged(third, `server s3 has etcd ${newer.version} and cannot run with`)
  t.match(await (await third.api('/v1/agent/ready')).text(), `which has etcd ${older.version}`)
  t.equal(await until('a write succeeds', () => first.put('/v1/kv/key', 'later')), 'true')
  t.notMatch(first.output, 'panic')

  await t.test('all servers start when they get 3.6 together', async t => {
    for (const server of servers) await server.stop()
    for (const server of servers) await restartWith(server, newer)
    t.equal(await until('the key is readable', () => rawValue(third, 'key')), 'later')
  })
})

void t.test('a cluster on an early 3.5 admits no server with 3.6, but upgrades to it in place', async t => {
  const setup = await clusterBefore36(t, '3.5')
  if (setup === undefined) return
  const { older, newer, servers, add } = setup
  const [first] = servers
  const joiner = await add('s4', newer)
  const isEarly = Number.parseInt(older.version.split('.')[2] ?? '', 10) < 26
  if (isEarly) await untilLogged(joiner, `which has etcd ${older.version}`)
  for (const server of servers) {
    await restartWith(server, newer)
    t.equal(await until('the key is readable', () => rawValue(server, 'key')), 'value')
    await untilHealthy(first)
  }
  t.equal(await until('the fourth server has joined', () => rawValue(joiner, 'key')), 'value')

  await t.test('etcd 3.6 stops by itself for a key rotation, and logs no error', async t => {
    await first.api('/v1/operator/keyring', { method: 'POST', body: JSON.stringify({ Key: encryptionKey(2) }) })
    const etcdLog = path.join(joiner.dataDir, 'etcd/etcd.log')
    await until('etcd has stopped', () => fs.readFileSync(etcdLog, 'utf8').includes('closed etcd server'))
    await joiner.stop()
    t.notMatch(joiner.output, '[ERROR] etcd')
  })
})
