import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { hasEtcdData } from '../../src/store/etcd/supervisor/index.js'
import type { ClusterAgent } from '../support/cluster-agent.js'
import { newCluster, startCluster } from '../support/cluster.js'
import { twoEtcdVersions, type EtcdProgram } from '../support/other-etcd.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { until } from '../support/until.js'
import { rawValue } from './raw-value.js'

const using = (program: string) => ({ store: { etcd: { program } } })

const untilLogged = (agent: ClusterAgent, text: string) =>
  until(`${agent.name} logs "${text}"`, () => agent.output.includes(text))

async function restartWith(agent: ClusterAgent, { program }: EtcdProgram): Promise<void> {
  await agent.stop()
  agent.write('etcd.json', using(program))
  await agent.start()
}

void t.test('a cluster forms and upgrades safely when its servers have different minor versions of etcd', async t => {
  const versions = await twoEtcdVersions()
  if (versions === undefined) {
    t.pass('needs a second etcd', { skip: 'set OTHER_ETCD to an etcd of another minor version' })
    return
  }
  const [older, newer] = versions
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
  const untilHealthy = (): Promise<unknown> =>
    until('three healthy voters', async () => {
      const health = await first.get<{ FailureTolerance: number }>('/v1/operator/autopilot/health')
      return health.FailureTolerance === 1
    })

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
    await untilHealthy()
    t.equal(await third.put('/v1/kv/key', 'value'), 'true')
  })

  await t.test('a rolling upgrade of etcd preserves the data', async t => {
    for (const server of [second, first]) {
      await restartWith(server, newer)
      t.equal(await until('the key is readable', () => rawValue(server, 'key')), 'value')
      await untilHealthy()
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

void t.test('servers with encryption form a cluster on an etcd that rejects --experimental flags', async t => {
  // The installed etcd behind the command line of 3.7.
  const program = path.join(temporaryDirectory(t), 'etcd')
  const script = `#!/bin/bash
    [ "$1" = --version ] && echo 'etcd Version: 3.7.0' && exit
    [[ "$*" = *--experimental-* ]] && echo 'flag provided but not defined' >&2 && exit 2
    exec etcd "\${@/--peer-skip/--experimental-peer-skip}"\n`
  fs.writeFileSync(program, script, { mode: 0o755 })
  const conf = { 'etcd.json': { ...using(program), encrypt: Buffer.alloc(32, 1).toString('base64') } }
  const { servers } = await startCluster(t, { servers: 2, conf })
  t.equal(await servers[1]?.put('/v1/kv/key', 'value'), 'true')
})
