import { randomUUID } from 'node:crypto'
import t, { type Test } from 'tap'
import {
  completeService,
  memberLeft,
  membersFailed,
  mirrorKeys,
  mirrorNode,
  pushNode,
  register,
  releaseNode,
} from '../../src/catalog/index.js'
import { deferred } from '../../src/lib/async/deferred.js'
import { hours } from '../../src/lib/time/duration.js'
import { nodeFields } from '../../src/model/catalog/node-fields.js'
import { serve } from '../http/support/serve.js'
import { until } from '../support/until.js'
import { RecentConsul } from './recent-consul.js'
import { addMachine, clusterId, lead, passing, waitFor } from './two-clusters.js'

/** A machine `n1` that has moved to muster. */
async function open(t: Test) {
  const consul = await RecentConsul.start(t)
  const muster = await serve(t)
  const id = await addMachine(muster, 'n1')
  const update = (more: object) => muster.put('/v1/catalog/register', { Node: 'n1', SkipNodeUpdate: true, ...more })
  const exported = () => consul.nodes.get('n1')?.Checks.find(({ CheckID }) => CheckID === 'up')
  return {
    consul,
    muster,
    id,
    update,
    exported,
    setStatus: (Status: string) => update({ Check: { CheckID: 'up', Name: 'up', ServiceID: 'web', Status } }),
    exports: (status: string) => until(`the copy is ${status}`, () => exported()?.Status === status),
  }
}

const isCurrent = ({ metrics }: Awaited<ReturnType<typeof lead>>) =>
  until('both directions are current', () =>
    ['mirror.lag_seconds', 'mirror.export_lag_seconds'].every(name => metrics.now(name) === 0),
  )

void t.test("the mirror omits peered nodes and Consul's servers, and removes earlier copies of them", async t => {
  const { consul, muster } = await open(t)
  const Services = [{ ID: 'web', Service: 'web' }]
  consul.peered.push(...['far', 'old-1'].map(Node => ({ Node, Address: '10.9.0.1', PeerName: 'staging', Services })))
  for (const [node, name] of [
    ['far', 'web'],
    ['old-1', 'consul'],
  ] as const)
    await muster.catalog.execute(
      mirrorNode({
        node: { ...nodeFields.fromApi({ Node: node, Address: '10.9.0.1' }), origin: consul.address },
        put: { services: [{ ...completeService({ name }), node }], checks: [] },
        remove: { services: [], checks: [] },
      }),
    )
  const leader = await lead(t, consul, muster)
  await isCurrent(leader)
  t.strictSame([passing(muster), passing(muster, 'consul'), leader.problems()], ['n1', '', []])
  t.equal(muster.catalog.nodes.find('old-1')?.address, '10.0.0.1')
})

void t.test('a mirrored node that this catalog loses, as in a restore, is copied again', async t => {
  const { consul, muster } = await open(t)
  await isCurrent(await lead(t, consul, muster))
  consul.beforeResponse = () => deferred().promise
  await muster.catalog.execute(releaseNode('old-1', true))
  t.ok(await until('it is back', () => muster.catalog.nodes.find('old-1')))
})

void t.test('the version that Consul adds to a listed node causes no write', async t => {
  const { consul, muster, exports } = await open(t)
  consul.members.push({ Name: 'previous', Addr: muster.catalog.nodes.find('n1')?.address, Status: 4 })
  const leader = await lead(t, consul, muster)
  await exports('passing')
  await isCurrent(leader)
  t.strictSame([consul.count('txn'), leader.problems()], [1, []])
})

void t.test('a large machine and a new status are exported without any list from Consul', async t => {
  const { consul, muster, setStatus, exports } = await open(t)
  await isCurrent(await lead(t, consul, muster))
  consul.beforeResponse = request => (/nodes|members/.test(request) ? deferred().promise : undefined)
  await Promise.all(
    Array.from({ length: 300 }, (_, at) =>
      muster.catalog.execute(register({ node: 'n1', skipNodeUpdate: true, service: { name: `s${at}` } })),
    ),
  )
  await until('all services are there', () => consul.nodes.get('n1')?.Services.length === 301)
  await setStatus('critical')
  t.ok(await exports('critical'))
})

void t.test('exported checks have the tags of their service, and fail with their machine', async t => {
  const { consul, muster, id, update, exported, exports } = await open(t)
  await isCurrent(await lead(t, consul, muster))
  await update({ Service: { Service: 'web', Tags: ['canary'] } })
  await until('the check has the tag', () => String(exported()?.ServiceTags) === 'canary')
  await muster.catalog.execute(membersFailed([id], hours(1)))
  await exports('critical')
  t.match(exported()?.Output, 'agent of this node has failed')
})

void t.test('a machine that goes back is mirrored before Consul has given it a serfHealth check', async t => {
  const { consul, muster, id, exports } = await open(t)
  await muster.catalog.execute(membersFailed([id], hours(1)))
  await lead(t, consul, muster)
  await exports('critical')
  consul.members.push({ Name: 'n1', Status: 1 })
  consul.setNode({ Node: 'n1', ID: randomUUID(), Address: '192.0.2.9' })
  consul.setCheck({ Node: 'n1', CheckID: 'up', Name: 'up', ServiceID: 'web', Status: 'passing' })
  t.ok(await waitFor(muster, 'n1'))
})

void t.test(
  'a copy whose metadata another program has replaced is still updated, removed, and never mirrored',
  async t => {
    const { consul, muster, id, setStatus, exports } = await open(t)
    const first = await lead(t, consul, muster)
    await isCurrent(first)
    consul.setNode({ Node: 'n1', Address: '192.0.2.9' })
    await setStatus('critical')
    await exports('critical')
    t.match(consul.nodes.get('n1')?.entry, { Meta: { 'muster-cluster-id': clusterId } })
    await isCurrent(first)
    first.stop()
    consul.setNode({ Node: 'n1', Address: '192.0.2.9' })
    await muster.catalog.execute(memberLeft(id, hours(1)))
    await isCurrent(await lead(t, consul, muster))
    t.strictSame([consul.nodes.has('n1'), muster.catalog.nodes.find('n1')], [false, undefined])
  },
)

void t.test("a restore of Consul's snapshot reaches both directions, although its indexes go back", async t => {
  const { consul, muster, exports } = await open(t)
  consul.honorsWait = true
  await isCurrent(await lead(t, consul, muster))
  await until('the keys are watched', () => consul.requests.some(one => /^kv.*wait=60s/.test(one)))
  consul.keys = [{ Key: 'restored' }]
  consul.restore()
  // Less than the minute after which a blocking query for keys ends anyway.
  t.ok(await until('the key is mirrored', () => muster.catalog.kv.get('restored'), 50_000))
  await exports('passing')
})

void t.test('a mirrored key that this catalog loses, as in a restore, is copied again', async t => {
  const { consul, muster } = await open(t)
  consul.keys = [{ Key: 'a' }]
  await isCurrent(await lead(t, consul, muster))
  await muster.catalog.execute(mirrorKeys({ put: [], remove: ['a'] }))
  t.ok(await until('it is back', () => muster.catalog.kv.get('a'), 50_000))
})

void t.test('an agent of this cluster at mirror.address is an error, and no conflict', async t => {
  const { muster } = await open(t)
  const leader = await lead(t, { address: `http://127.0.0.1:${muster.port}` }, muster)
  for (const code of ['mirror', 'export'])
    await leader.reports(new RegExp(`^${code}-failing: .* is an agent of this cluster`))
  t.notMatch(leader.problems().join(), 'conflict')
})

void t.test('a status does not wait for all services of a very large machine', async t => {
  const { consul, muster, setStatus, exported } = await open(t)
  await addMachine(muster, 'large')
  const services = Array.from({ length: 5000 }, (_, at) => ({ ...completeService({ name: `s${at}` }), node: 'large' }))
  const node = muster.catalog.nodes.find('large') ?? nodeFields.fromApi({})
  await pushNode(muster.catalog, { node, put: { services, checks: [] }, remove: { services: [], checks: [] } })
  const written = () => consul.nodes.get('large')?.Services.length ?? 0
  let writtenBefore = 0
  consul.beforeResponse = request => {
    if (exported()?.Status !== 'critical') writtenBefore = written()
    return request === 'txn' ? setStatus('critical') : undefined
  }
  const leader = await lead(t, consul, muster)
  await isCurrent(leader)
  t.ok(writtenBefore < 2000, `${writtenBefore} services were written first`)
  t.strictSame([written(), leader.problems()], [5001, []])
})

void t.test('a copy is deleted at once if its member is removed before the copy was read back', async t => {
  const { consul, muster, id, exports } = await open(t)
  const slow = deferred()
  consul.beforeResponse = request => (consul.nodes.has('n1') && request.includes('ui/node') ? slow.promise : undefined)
  const { metrics } = await lead(t, consul, muster)
  await exports('passing')
  await muster.catalog.execute(memberLeft(id, undefined))
  await until('a round has seen that', () => metrics.now('mirror.exported_nodes') === 0)
  slow.resolve()
  t.ok(await until('the copy is deleted', () => !consul.nodes.has('n1'), 50_000))
})

void t.test('a copy that never converges is a problem, and still gets each new status', async t => {
  const { consul, muster, update, setStatus, exports } = await open(t)
  for (const ID of ['db', 'DB']) await update({ Service: { ID, Service: 'db' } })
  const leader = await lead(t, consul, muster)
  await leader.reports(/^export-failing: the copies of 1 node \(n1\) differ again after each write/)
  await setStatus('critical')
  await exports('critical')
  await muster.put('/v1/catalog/deregister', { Node: 'n1', ServiceID: 'DB' })
  await isCurrent(leader)
  leader.skip(60_000)
  t.ok(await until('the problem is gone', () => leader.problems().length === 0))
})

void t.test('the lag of each direction is the age of its oldest change, and becomes a problem', async t => {
  const { consul, muster, setStatus } = await open(t)
  consul.setNode({ Node: 'gone', Address: '10.0.0.2' })
  const leader = await lead(t, consul, muster)
  await isCurrent(leader)
  const stall = deferred()
  const before = consul.count('txn')
  consul.beforeResponse = request => (request === 'txn' ? stall.promise : undefined)
  consul.deleteNode('gone')
  await setStatus('critical')
  await until('both directions wait', () => consul.count('txn') === before + 2)
  leader.skip(73_000)
  for (const name of ['mirror.lag_seconds', 'mirror.export_lag_seconds'])
    t.ok(Number(leader.metrics.now(name)) >= 73, name)
  t.match(leader.problems().sort(), [
    /^export-failing: the export is \d+ s behind/,
    /^mirror-behind: the mirror is \d+ s/,
  ])
  stall.resolve()
  await isCurrent(leader)
  t.strictSame(leader.problems(), [])
})
