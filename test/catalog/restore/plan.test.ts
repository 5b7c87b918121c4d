import t, { type Test } from 'tap'
import {
  awaitedNodesOf,
  createSession,
  initializeClusterId,
  kvPut,
  memberAlive,
  memberLeft,
  membersFailed,
  register,
  type AgentInfo,
  type Catalog,
} from '../../../src/catalog/index.js'
import { hours } from '../../../src/lib/time/duration.js'
import { agentInfo, serverInfo, uuid } from '../../cluster/membership/samples.js'
import { kvData, openCatalog } from '../samples.js'

const c1 = agentInfo('c1', '1')
const c2 = agentInfo('c2', '2', { ports: { raft: 0, lan: 9301, wan: 0 } })

async function clusterWith(t: Test, id: string, members: readonly AgentInfo[]): Promise<Catalog> {
  const { catalog } = await openCatalog(t)
  await catalog.execute(initializeClusterId(uuid(id)))
  for (const info of members) {
    await catalog.execute(memberAlive({ info, tags: {} }))
    const service = { name: info.server ? 'consul' : 'db', port: 1 }
    await catalog.execute(register({ node: info.name, id: info.id, address: info.address, service }))
  }
  return catalog
}

async function restore(target: Catalog, source: Catalog | Awaited<ReturnType<Catalog['save']>>): Promise<void> {
  const { entries, revision } = 'save' in source ? await source.save() : source
  await target.restore(entries, { savedAt: { revision, time: NaN } })
}

const awaited = (catalog: Catalog) => awaitedNodesOf(catalog).map(({ node }) => node)
const passing = ({ health }: Catalog) =>
  health.instances('db').flatMap(({ node, checks }) => (checks.every(one => one.status === 'passing') ? node.node : []))

void t.test('after a total loss, the client agents of the snapshot are awaited until they return', async t => {
  const lost = await clusterWith(t, 'a', [serverInfo('s1', '8'), serverInfo('s2', '9'), c1, c2])
  const rebuilt = await clusterWith(t, 'b', [serverInfo('s1', '7')])
  await restore(rebuilt, lost)
  t.strictSame(
    [awaited(rebuilt), passing(rebuilt)],
    [
      ['c1', 'c2'],
      ['c1', 'c2'],
    ],
  )
  t.strictSame(
    rebuilt.awaitedNodes.all().map(({ port }) => port),
    [8301, 9301],
  )
  await rebuilt.execute(memberAlive({ info: c1, tags: {} }))
  t.strictSame([awaited(rebuilt), passing(rebuilt)], [['c2'], ['c1', 'c2']])
  await restore(rebuilt, lost)
  t.strictSame([awaited(rebuilt), passing(rebuilt)], [['c2'], ['c1', 'c2']], 'a repeated restore changes neither')
})

void t.test('a rebuilt machine takes the name of an awaited node, without its services', async t => {
  const rebuilt = await clusterWith(t, 'b', [])
  await restore(rebuilt, await clusterWith(t, 'a', [c1]))
  await rebuilt.execute(memberAlive({ info: agentInfo('c1', '5'), tags: {} }))
  t.strictSame([rebuilt.nodes.find('c1')?.id, rebuilt.awaitedNodes.count, passing(rebuilt)], [uuid('5'), 0, []])
})

void t.test('a second snapshot of the lost cluster adds its nodes to the awaited ones', async t => {
  const rebuilt = await clusterWith(t, 'b', [])
  await restore(rebuilt, await clusterWith(t, 'a', [c1]))
  await restore(rebuilt, await clusterWith(t, 'a', [c1, c2]))
  t.strictSame(awaited(rebuilt), ['c1', 'c2'])
})

void t.test('a cluster with other members awaits no node of another cluster', async t => {
  const other = await clusterWith(t, 'b', [serverInfo('s1', '7'), serverInfo('s2', '6')])
  await restore(other, await clusterWith(t, 'a', [c1]))
  t.equal(other.awaitedNodes.count, 0)
})

void t.test('a restore into a live cluster never shows a machine that has left or failed as healthy', async t => {
  for (const others of [[], [c2]]) {
    const catalog = await clusterWith(t, 'a', [serverInfo('s1', '8'), c1, ...others])
    const snapshot = await catalog.save()
    await catalog.execute(memberLeft(c1.id, undefined))
    await catalog.execute(membersFailed([c2.id], hours(1)))
    const topic = catalog.health.topics.instances('db')
    const seen = catalog.wait(topic, topic.index, 60_000).then(() => passing(catalog))
    await restore(catalog, snapshot)
    t.strictSame([passing(catalog), catalog.nodes.find('c1'), catalog.awaitedNodes.count], [[], undefined, 0])
    catalog.close()
    t.strictSame(await seen, [], 'nor for a moment')
  }
})

void t.test('a restore leaves the services and checks of members as their agents have synced them', async t => {
  const catalog = await clusterWith(t, 'a', [c1, c2])
  const put = (node: string, more: Partial<Parameters<typeof register>[0]>) =>
    catalog.execute(register({ node, address: '192.0.2.1', skipNodeUpdate: true, ...more }))
  await put('c1', { checks: [{ id: 'disk', name: 'disk', status: 'passing' }] })
  await put('c2', { service: { name: 'tagged', tags: ['saved'], enableTagOverride: true } })
  await put('external', { service: { name: 'web', port: 1 } })
  const session = {
    name: '',
    ttl: '',
    behavior: '',
    lockDelay: hours(0),
    nodeChecks: [],
    serviceChecks: [],
    checks: [],
  }
  await catalog.execute(createSession({ ...session, id: uuid('3'), node: 'c1', nodeChecks: ['disk'] }, hours(0)))
  await catalog.execute(createSession({ ...session, id: uuid('4'), node: 'c2' }, hours(0)))
  const snapshot = await catalog.save()
  await put('c1', { checks: [{ id: 'disk', name: 'disk', status: 'critical' }] })
  await put('c2', { service: { name: 'tagged', tags: ['later'], enableTagOverride: true } })
  for (const node of ['c2', 'external']) await put(node, { service: { name: 'web', port: 2 } })
  await restore(catalog, snapshot)
  t.strictSame(passing(catalog), ['c2'])
  t.strictSame(
    catalog.health.instances('web').map(({ node, service }) => `${node.node}:${service.port}`),
    ['c2:2', 'external:1'],
  )
  t.strictSame(catalog.health.instances('tagged')[0]?.service.tags, ['saved'])
  t.strictSame(
    catalog.sessions.all().map(({ node }) => node),
    ['c2'],
    'the session of the failed check has ended',
  )
})

void t.test('indexes continue far above those of a snapshot from another store, and only then', async t => {
  const lost = await clusterWith(t, 'a', [])
  await lost.execute(kvPut(kvData('a', 'saved')))
  const snapshot = await lost.save()
  const rebuilt = await clusterWith(t, 'b', [])
  await restore(rebuilt, snapshot)
  t.ok((rebuilt.kv.get('a')?.modified ?? 0) > snapshot.revision + 10_000_000)

  await lost.execute(kvPut(kvData('a', 'later')))
  await restore(lost, snapshot)
  t.equal(lost.revision, snapshot.revision + 6, 'two keys, and the start and end of the lock and the record')

  const minuteLater = await clusterWith(t, 'c', [])
  await minuteLater.restore(snapshot.entries, { savedAt: { revision: snapshot.revision, time: Date.now() - 60_000 } })
  t.ok(minuteLater.revision > rebuilt.revision + 5000, 'a later restore of the same snapshot is above the first')

  const damaged = await clusterWith(t, 'b', [])
  await damaged.restore(snapshot.entries, { savedAt: { revision: 2 ** 60, time: NaN } })
  t.ok(damaged.revision < 10, 'an index that no store can reach is ignored')
})
