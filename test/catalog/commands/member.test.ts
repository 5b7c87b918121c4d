import t, { type Test } from 'tap'
import {
  applyStatusReport,
  becomeLeader,
  createSession,
  deregister,
  expireLivenessMarkers,
  initializeClusterId,
  initializeClusterKey,
  memberAlive,
  memberLeft,
  memberRestarting,
  membersFailed,
  membersSilent,
  pushNode,
  reapMember,
  register,
  type AgentInfo,
  type MemberArrival,
} from '../../../src/catalog/index.js'
import { errorCode } from '../../../src/lib/errors.js'
import { hours, milliseconds, seconds } from '../../../src/lib/time/duration.js'
import { openMemoryStore } from '../../../src/store/index.js'
import { agentInfo, serverInfo } from '../../cluster/membership/samples.js'
import { FakeClock } from '../../support/fake-clock.js'
import { nodeData, openCatalog, outcomeOf, raceWith, serviceData, uuid } from '../samples.js'

const web = agentInfo('web', '1')
const rival = agentInfo('web', '2')
const serverService = serviceData({ id: 'consul', meta: { raft_version: '3' } })

/** `arrive` leaves a member without a liveness marker, and `beat` gives it one. */
async function setup(t: Test) {
  const clock = new FakeClock()
  const { catalog } = await openCatalog(t, { clock, store: openMemoryStore({ clock }) })
  const mark = { lease: await catalog.lease(hours(99)), ttl: seconds(8), holder: 'a' }
  const arrive = (info: AgentInfo, more: Partial<MemberArrival> = {}) => memberAlive({ info, tags: {}, ...more })
  const beat = (info: AgentInfo) => arrive(info, { mark })
  const addService = (name: string) =>
    catalog.execute(register({ node: 'web', address: web.address, skipNodeUpdate: true, service: { name } }))
  const services = () => catalog.services.ofNode('web').map(({ id }) => id)
  return { catalog, clock, mark, arrive, beat, addService, services }
}

void t.test('the cluster ID and the cluster key are written once, also in a race', async t => {
  const { catalog } = await setup(t)
  for (const initialize of [initializeClusterId, initializeClusterKey]) {
    await raceWith(catalog, initialize('second'), initialize('first'))
    await catalog.execute(initialize('third'))
  }
  t.strictSame([catalog.clusterId.get(), catalog.clusterKey.get()], ['first', 'first'])
})

void t.test('only one server becomes the leader, also in a race', async t => {
  const { catalog, mark } = await setup(t)
  t.equal(await raceWith(catalog, becomeLeader({ ...mark, holder: 'b' }), becomeLeader(mark)), false)
  t.equal(catalog.leaderLease.get()?.holder, 'a')
})

void t.test("an agent takes another's name only if that one has neither a marker nor an absence", async t => {
  const { catalog, arrive, beat, addService, services } = await setup(t)
  await catalog.execute(arrive(web))
  await addService('shop')
  t.equal(await outcomeOf(catalog, arrive(rival, { countsAsAlive: () => true })), 'CLUSTER_NAME_TAKEN')
  await catalog.execute(membersSilent([web.id], 0))
  t.equal(await outcomeOf(catalog, arrive(rival)), 'CLUSTER_NAME_TAKEN')
  await catalog.execute(arrive(web))
  t.equal(await raceWith(catalog, arrive(rival), beat(web)), 'CLUSTER_NAME_TAKEN', 'a heartbeat arrives meanwhile')
  t.strictSame(services(), ['shop'])
  await catalog.execute(memberLeft(web.id, hours(1)))
  t.equal(await outcomeOf(catalog, arrive(rival, { countsAsAlive: () => true })), true)
})

void t.test("an agent gets a member's ID only if it replaces that one, and never a live server's", async t => {
  const { catalog, arrive, beat } = await setup(t)
  const clone = { ...web, name: 'clone', address: '192.0.2.9' }
  const server = serverInfo('s1', 'a')
  t.equal(await raceWith(catalog, arrive(clone), arrive(web)), 'CLUSTER_ID_IN_USE')
  t.equal(await outcomeOf(catalog, arrive(clone, { replaces: web })), true)
  await catalog.execute(memberLeft(web.id, hours(1)))
  t.equal(await outcomeOf(catalog, arrive(web)), true)
  await catalog.execute(beat(server))
  t.equal(await outcomeOf(catalog, arrive({ ...server, server: false })), 'CLUSTER_ID_TAKEN')
})

void t.test("a second agent on a member's machine does not get its ID, even under the same name", async t => {
  const { catalog, arrive } = await setup(t)
  await catalog.execute(arrive(web))
  const second = { ...web, ports: { ...web.ports, lan: web.ports.lan + 1 } }
  t.equal(await outcomeOf(catalog, arrive(second)), 'CLUSTER_ID_IN_USE')
})

void t.test("a sync does not rename or readdress a member's node", async t => {
  const { catalog, arrive } = await setup(t)
  await catalog.execute(arrive(web))
  const none = { services: [], checks: [] }
  const sync = (node: string, address: string) =>
    pushNode(catalog, { node: nodeData({ id: web.id, node, address }), put: none, remove: none }).then(
      () => 'synced',
      errorCode,
    )
  t.equal(await sync('other', web.address), 'CLUSTER_ID_IN_USE')
  t.equal(await sync('web', '192.0.2.9'), 'CLUSTER_ID_IN_USE')
  t.equal(await sync('web', web.address), 'synced')
  await catalog.execute(memberLeft(web.id, hours(1)))
  t.equal(await sync('web', '192.0.2.9'), 'CLUSTER_ID_IN_USE', 'no failure detection would cover that node')
})

void t.test('a member is not marked as failed if it has a marker or has left, also in a race', async t => {
  const { catalog, arrive, beat } = await setup(t)
  const other = agentInfo('db', '3')
  for (const info of [web, other]) await catalog.execute(arrive(info))
  t.strictSame(await raceWith(catalog, membersFailed([web.id], hours(1)), beat(web)), [])
  const moved = arrive({ ...other, build: '2.0.0' })
  await raceWith(catalog, membersFailed([other.id], hours(1)), moved)
  t.match(catalog.members.get(other.id), { state: 'failed', info: { build: '2.0.0' } })
  await catalog.execute(memberLeft(other.id, hours(1)))
  t.strictSame(await outcomeOf(catalog, membersFailed([other.id, uuid('9')], hours(1))), [])
})

void t.test('a restart that is announced while the member leaves does not bring it back', async t => {
  const { catalog, arrive } = await setup(t)
  await catalog.execute(arrive(web))
  const restarting = memberRestarting(web.id, { reason: 'restarting', since: 0, until: 1000, leaves: false })
  await raceWith(catalog, restarting, memberLeft(web.id, hours(1)))
  t.equal(catalog.members.get(web.id)?.state, 'left')
})

void t.test('a marker that another server has written since is not expired, also in a race', async t => {
  const { catalog, mark, arrive, beat } = await setup(t)
  await catalog.execute(beat(web))
  const seen = new Map([[web.id, catalog.revision]])
  const moved = arrive(web, { mark: { ...mark, holder: 'b' } })
  t.equal(await raceWith(catalog, expireLivenessMarkers(seen), moved), undefined)
  t.equal(catalog.livenessMarkers.get(web.id)?.holder, 'b')
  await catalog.execute(expireLivenessMarkers(new Map([[web.id, catalog.revision]])))
  t.equal(catalog.livenessMarkers.get(web.id), undefined)
})

void t.test('only a failed member whose time has passed is reaped, and not if it returns meanwhile', async t => {
  const { catalog, clock, arrive, addService, services } = await setup(t)
  await catalog.execute(arrive(web))
  await addService('shop')
  t.equal(await outcomeOf(catalog, reapMember(web.id)), false, 'alive')
  await catalog.execute(membersFailed([web.id], seconds(5)))
  t.equal(await outcomeOf(catalog, reapMember(web.id)), false, 'too early')
  await clock.advance(7000)
  t.equal(await raceWith(catalog, reapMember(web.id), arrive(web)), false)
  t.strictSame(services(), ['shop'])
  await catalog.execute(membersFailed([web.id], seconds(5)))
  await clock.advance(7000)
  t.equal(await outcomeOf(catalog, reapMember(web.id)), true)
  t.strictSame(services(), [])
})

void t.test('a member that leaves does not delete a node that has its name but another ID', async t => {
  const { catalog, arrive } = await setup(t)
  await catalog.execute(arrive(web))
  await catalog.execute(deregister({ node: 'web' }))
  await catalog.execute(register({ node: 'web', id: rival.id, address: '192.0.2.9' }))
  await catalog.execute(memberLeft(web.id, undefined))
  t.equal(catalog.nodes.find('web')?.id, rival.id)
})

void t.test("a member's sessions end when its boot ID changes, and only then", async t => {
  const { catalog, arrive } = await setup(t)
  await catalog.execute(arrive(web))
  const session = { id: uuid('5'), node: 'web', name: '', behavior: 'release', ttl: '', lockDelay: milliseconds(0) }
  await catalog.execute(
    createSession({ ...session, nodeChecks: ['serfHealth'], serviceChecks: [], checks: [] }, seconds(10)),
  )
  for (const bootId of ['first', 'first']) await catalog.execute(arrive(web, { bootId }))
  t.ok(catalog.sessions.get(session.id))
  await catalog.execute(arrive(web, { bootId: 'second' }))
  t.equal(catalog.sessions.get(session.id), undefined)
})

void t.test("a server's generated service does not replace one that it declares", async t => {
  const { catalog, arrive, addService } = await setup(t)
  await catalog.execute(arrive(web))
  await addService('consul')
  await catalog.execute(arrive(web, { service: serverService }))
  t.equal(catalog.services.get('web', 'consul')?.meta, null)
})

void t.test("a status report removes only unlisted services, and never a server's or the liveness", async t => {
  const { catalog, arrive, addService, services } = await setup(t)
  await catalog.execute(arrive(web, { service: serverService }))
  for (const name of ['gone', 'shop']) await addService(name)
  await catalog.execute(applyStatusReport(web.id, { checks: [] }, 0))
  t.strictSame(services(), ['consul', 'gone', 'shop'], 'a partial report removes nothing')
  await catalog.execute(applyStatusReport(web.id, { checks: [['serfHealth', '', 'critical']], services: ['shop'] }, 0))
  t.strictSame(services(), ['consul', 'shop'])
  t.equal(catalog.checks.get('web', 'serfHealth')?.status, 'passing')
})

void t.test('a status report does nothing once the member is back, also in a race', async t => {
  const { catalog, arrive, beat, addService, services } = await setup(t)
  await catalog.execute(arrive(web))
  await addService('shop')
  t.equal(await raceWith(catalog, applyStatusReport(web.id, { checks: [], services: [] }, 0), beat(web)), undefined)
  t.strictSame(services(), ['shop'])
})

void t.test('a node whose agent comes back meanwhile does not lose its name to a registration', async t => {
  const { catalog, arrive } = await setup(t)
  await catalog.execute(arrive(web))
  await catalog.execute(membersFailed([web.id], hours(1)))
  await raceWith(catalog, register({ node: 'web', id: rival.id, address: '192.0.2.9' }), arrive(web))
  t.equal(catalog.nodes.find('web')?.id, web.id)
})

void t.test('a heartbeat or a leave does not act on a member record that has changed meanwhile', async t => {
  const { catalog, arrive, beat } = await setup(t)
  await catalog.execute(arrive(web))
  const asServer = beat({ ...web, server: true })
  t.equal(await raceWith(catalog, arrive({ ...web, build: '1.1.0' }), asServer), 'CLUSTER_ID_TAKEN')
  await raceWith(catalog, memberLeft(web.id, hours(1)), arrive({ ...web, server: true, build: '2.0.0' }))
  t.match(catalog.members.get(web.id), { state: 'left', info: { build: '2.0.0' } })
})

void t.test('a status report does not bring back a check that is deregistered meanwhile', async t => {
  const { catalog, arrive } = await setup(t)
  await catalog.execute(arrive(web))
  await catalog.execute(register({ node: 'web', skipNodeUpdate: true, checks: [{ id: 'disk', name: 'disk' }] }))
  const report = applyStatusReport(web.id, { checks: [['disk', '', 'passing']] }, 0)
  await raceWith(catalog, report, deregister({ node: 'web', checkId: 'disk' }))
  t.equal(catalog.checks.get('web', 'disk'), undefined)
})
