import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { createRpcClient } from '../../../src/cluster/rpc/index.js'
import { systemClock } from '../../../src/lib/async/clock.js'
import type { ChangeLogJson } from '../../../src/model/api/changes.js'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { newCluster } from '../../support/cluster.js'
import { until } from '../../support/until.js'

const root = '10000000-0000-4000-8000-000000000001'
const acl = { enabled: true, default_policy: 'deny', tokens: { initial_management: root, default: root } }

function textOf({ dataDir }: ClusterAgent, suffix = ''): string {
  const directory = path.join(dataDir, 'changes')
  const names = fs.readdirSync(directory).filter(name => name.endsWith(suffix))
  return names.map(name => fs.readFileSync(path.join(directory, name), 'utf8')).join('')
}

t.test('the change log outlives the servers that recorded it', async t => {
  const cluster = newCluster(t)
  const running = () => cluster.agents.filter(agent => agent.running)
  const add = (name: string) => {
    const conf = { 'a.json': { acl, retry_join: cluster.agents.map(({ address }) => address), retry_interval: '1s' } }
    return cluster.add({ name, role: 'server', expect: 3, conf })
  }
  const s1 = await add('s1')
  const s2 = await add('s2')
  const s3 = await add('s3')
  await Promise.all([s1, s2, s3].map(server => server.start()))
  await cluster.waitForMembers({ s1: 'alive', s2: 'alive', s3: 'alive' })
  const names = ['on-s1', 'on-s2', 'on-s3']
  for (const server of running())
    await server.put('/v1/catalog/register', JSON.stringify({ Node: `on-${server.name}`, Address: '10.0.0.1' }))
  const holders = (suffix = '') => names.map(name => running().filter(one => textOf(one, suffix).includes(name)).length)
  const copied = () => until('each entry is on two servers', () => holders().every(count => count === 2))
  const changes = async () => (await s3.get<ChangeLogJson>('/v1/changes?limit=1000')).Changes
  const listed = async () => (await changes()).flatMap(({ Node = '' }) => (names.includes(Node) ? Node : []))
  await copied()
  names.push('appended')
  await s1.put('/v1/catalog/register', JSON.stringify({ Node: 'appended', Address: '10.0.0.1' }))
  await copied()
  t.strictSame(holders('.jsonl'), [1, 1, 1, 1], 'a log shipper sees each entry once')
  t.strictSame(await listed(), names)

  const rpc = createRpcClient({ clock: systemClock })
  t.teardown(() => {
    rpc.close()
  })
  const to = fs.readFileSync(path.join(s3.dataDir, 'node-id'), 'utf8').trim()
  for (const method of ['changes/inventory', 'changes/read'])
    for (const token of ['', root])
      await t.rejects(rpc.call(`${s3.address}:8301`, method, { to }, { token }), {
        code: token === '' ? 'ACL_DENIED' : 'CLUSTER_SERVERS_ONLY',
      })

  for (const [lost, successor] of [
    [s1, 's4'],
    [s2, 's5'],
  ] as const) {
    await lost.crash()
    t.strictSame(await listed(), names, `${lost.name} is down`)
    await until('it is removed', async () => {
      await s3.cli('force-leave', lost.name)
      return (await s3.get<string[]>('/v1/status/peers')).length === 2
    })
    const added = await (await add(successor)).start()
    await until('its successor is ready', async () => (await added.cli('ready')).code === 0)
    await copied()
    t.strictSame(await listed(), names, `${lost.name} is replaced`)
  }
  t.match(
    (await changes()).find(({ Kind, Node }) => Kind === 'gap' && Node === 's1'),
    { Message: /its log has a copy; changes since 2\d{3}-/ },
  )
})
