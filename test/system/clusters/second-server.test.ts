import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { hasEtcdData } from '../../../src/store/etcd/supervisor/index.js'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { newCluster } from '../../support/cluster.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'
import { rawValue } from './raw-value.js'

const untilLogged = (agent: ClusterAgent, text: string) =>
  until(`${agent.name} logs "${text}"`, () => agent.output.includes(text))

t.test(
  'a single server preserves its data if it is killed while migrating to etcd to admit a second server',
  async t => {
    const cluster = newCluster(t)
    const etcd = path.join(temporaryDirectory(t), 'etcd')
    const conf = { 'etcd.json': { store: { etcd: { program: etcd } } } }
    const first = await (await cluster.add({ name: 'first', role: 'server', flags: ['-bootstrap'], conf })).start()
    await untilLogged(first, 'etcd is not installed')
    await until('the server accepts writes', async () => (await first.put('/v1/kv/before', 'a')) === 'true')

    const flags = [`-retry-join=${first.address}`, '-retry-interval=1s']
    const second = await (await cluster.add({ name: 'second', role: 'server', flags })).start()
    for (const agent of [first, second]) await untilLogged(agent, 'there is no etcd')
    t.equal(await first.put('/v1/kv/meanwhile', 'b'), 'true', 'without etcd it stays a single server')

    fs.writeFileSync(etcd, '#!/bin/sh\nexec etcd "$@"\n', { mode: 0o755 })
    await until('its etcd has data', () => hasEtcdData(path.join(first.dataDir, 'etcd')))
    await first.crash()
    await first.start()
    for (const agent of [first, second]) {
      await until(
        `${agent.name} has two peers`,
        async () => (await agent.get<string[]>('/v1/status/peers')).length === 2,
      )
      t.equal(await until('the catalog is loaded', () => rawValue(agent, 'before')), 'a')
      t.equal(await rawValue(agent, 'meanwhile'), 'b')
    }
  },
)

t.test(
  'a single server can join a second server, but an agent not configured as a server admits no server',
  async t => {
    const cluster = newCluster(t)
    const unconfigured = await (await cluster.add({ name: 'lone', role: 'unconfigured' })).start()
    const flags = [`-retry-join=${unconfigured.address}`, '-retry-interval=1s']
    const second = await (await cluster.add({ name: 'second', role: 'server', flags })).start()
    await untilLogged(second, 'server lone cannot accept another server: it is not configured as a server')
    await unconfigured.stop()

    const first = await (await cluster.add({ name: 'first', role: 'server', expect: 1 })).start()
    await until('the join is accepted', async () => (await first.put(`/v1/agent/join/${second.address}`, '')) === '')
    await until('there are two peers', async () => (await first.get<string[]>('/v1/status/peers')).length === 2)
    const leader = await until('the second server knows the leader', () => second.get<string>('/v1/status/leader'))
    t.equal(leader, await first.get('/v1/status/leader'))
  },
)
