import { randomUUID } from 'node:crypto'
import t, { type Test } from 'tap'
import { unknownCopyGraceMs } from '../../src/migration/export/exporter.js'
import { initializeClusterId, memberLeft, membersFailed, register } from '../../src/catalog/index.js'
import { hours } from '../../src/lib/time/duration.js'
import { anonymousAccessor } from '../../src/model/acl/access.js'
import { master, serveAcl } from '../http/acl/served.js'
import { serve, type Served } from '../http/support/serve.js'
import { settingsWith } from '../http/support/settings.js'
import { callerAllowed } from '../support/caller.js'
import { commandLine } from '../support/command-line.js'
import { until } from '../support/until.js'
import {
  addMachine,
  clusterId,
  gossip,
  lead,
  passing,
  startFakeConsul,
  waitFor,
  type FakeConsul,
} from './two-clusters.js'

const open = async (t: Test) => ({ consul: await startFakeConsul(t), muster: await serve(t) })

const update = ({ put }: Served, Node: string, more: object) =>
  put('/v1/catalog/register', { Node, SkipNodeUpdate: true, ...more })
const check = (Status: string, Output = '') => ({
  Check: { CheckID: 'up', Name: 'up', Status, Output, ServiceID: 'web' },
})

/** Registers a node as a Consul agent and its leader do. */
async function addConsulAgent(consul: FakeConsul, Node: string, status: keyof typeof gossip = 'alive'): Promise<void> {
  consul.members.set(Node, gossip[status])
  const Check = { CheckID: 'serfHealth', Name: 'Serf', Status: status === 'failed' ? 'critical' : 'passing' }
  await consul.put('/v1/catalog/register', {
    Node,
    ID: randomUUID(),
    Address: '192.0.2.9',
    Check,
    Service: { Service: 'old' },
  })
}

const addCopy = ({ put }: FakeConsul, Node: string, id = clusterId, Status = 'passing') =>
  put('/v1/catalog/register', {
    Node,
    Address: '192.0.2.8',
    NodeMeta: { 'muster-cluster-id': id },
    Service: { Service: 'web' },
    Check: { CheckID: 'musterHealth', Name: 'agent', Status },
  })

/** Waits for a whole round of the export and of the mirror that starts after now. */
async function settle({ consul, muster }: { consul: FakeConsul; muster: Served }): Promise<void> {
  for (const Service of [randomUUID(), randomUUID()]) {
    await consul.put('/v1/catalog/register', { Node: 'probe', Address: '192.0.2.7', Service: { Service } })
    await update(muster, 'here', { Service: { Service } })
    await Promise.all([waitFor(consul, 'here,probe', Service), waitFor(muster, 'here,probe', Service)])
  }
}

void t.test(
  'a machine is exported with its services and statuses, and with nothing that Consul would act on',
  async t => {
    const { consul, muster } = await open(t)
    const id = await addMachine(muster, 'n1')
    const Service = { ID: 'db1', Service: 'db', Tags: ['a'], Meta: { b: 'c' }, Weights: { Passing: 5, Warning: 2 } }
    await muster.put('/v1/catalog/register', {
      Node: 'n1',
      ID: id,
      Address: '192.0.2.1',
      NodeMeta: { 'rack': 'r1', 'external-node': 'true', 'consul-network-segment': '' },
      Service: { ...Service, Ports: [{ Name: 'sql', Port: 5432, Default: true }], Priority: 7 },
      Check: { Name: 'sql', Status: 'warning', Output: 'slow', ServiceID: 'db1', Definition: { TCP: 'db:5432' } },
    })
    await update(muster, 'n1', { Service: { Service: 'consul' } })
    await muster.put('/v1/catalog/register', { Node: 'external', Address: '192.0.2.2' })
    await muster.put('/v1/kv/own', 'x')
    const { metrics, skip } = await lead(t, consul, muster, { kvPrefixes: [] })
    await waitFor(consul, 'n1')
    const { nodes, services, checks, kv } = consul.catalog
    t.strictSame(
      nodes.all().map(({ node }) => node),
      ['n1', 'old-1'],
    )
    t.hasStrict(nodes.find('n1'), { id: '', address: '192.0.2.1' })
    t.strictSame({ ...nodes.find('n1')?.meta }, { 'rack': 'r1', 'muster-cluster-id': clusterId })
    t.strictSame(
      services.ofNode('n1').map(one => one.id),
      ['db1', 'web'],
    )
    t.hasStrict(services.get('n1', 'db1'), {
      port: 5432,
      tags: ['a'],
      meta: { b: 'c' },
      weights: { passing: 5, warning: 2 },
    })
    t.strictSame(
      checks.ofNode('n1').map(one => `${one.id} ${one.status}`),
      ['musterHealth passing', 'sql warning', 'up passing'],
    )
    t.notMatch(consul.writes.map(({ body }) => body).join(), /Ports|Priority|Definition|slow|serfHealth/)
    t.equal(kv.get('own'), undefined)
    await until('the round has finished', () => metrics.now('mirror.exported_nodes') === 1)
    skip(60_000)
    await until('the export is current', () => metrics.now('mirror.export_lag_seconds') === 0)
  },
)

void t.test('copies follow their machines, do not come back through the mirror, and are not written again', async t => {
  const clusters = await open(t)
  const { consul, muster } = clusters
  const id = await addMachine(muster, 'n1')
  await addMachine(muster, 'here')
  await lead(t, consul, muster)
  await waitFor(consul, 'here,n1')
  await update(muster, 'n1', check('critical'))
  await waitFor(consul, 'here')
  await update(muster, 'n1', check('passing'))
  await waitFor(consul, 'here,n1')
  const before = consul.writes.length
  await update(muster, 'n1', check('passing', 'another output'))
  await settle(clusters)
  t.notMatch(
    consul.writes
      .slice(before)
      .map(({ body }) => body)
      .join(),
    '"n1"',
  )

  await update(muster, 'n1', { Service: { ID: 'web', Service: 'shop' } })
  await waitFor(consul, 'n1', 'shop')
  t.equal(passing(consul), 'here')
  await muster.put('/v1/catalog/deregister', { Node: 'n1', CheckID: 'up' })
  await until('the check is gone', () => consul.catalog.checks.get('n1', 'up') === undefined)
  await muster.catalog.execute(membersFailed([id], hours(1)))
  await waitFor(consul, '', 'shop')
  consul.reject = (_, body) => (body.includes('delete-cas') ? [500, 'later'] : undefined)
  await muster.catalog.execute(memberLeft(id, hours(1)))
  await consul.put('/v1/catalog/register', { Node: 'zz', Address: '192.0.2.3', Service: { Service: 'last' } })
  await waitFor(muster, 'zz', 'last')
  t.equal(muster.catalog.nodes.find('n1'), undefined, 'a copy that is still there is not mirrored')
  consul.reject = () => undefined
  await until('the copy is deleted', () => consul.catalog.nodes.find('n1') === undefined)
})

void t.test('a large fleet is written in few transactions, and no instance appears without its checks', async t => {
  const { consul, muster } = await open(t)
  for (let i = 0; i < 40; i++) await addMachine(muster, `n${i}`)
  for (let i = 0; i < 70; i++) {
    const checks = [{ id: `down${i}`, name: 'down', status: 'critical', serviceId: `s${i}` }]
    await muster.catalog.execute(
      register({ node: 'n0', skipNodeUpdate: true, service: { id: `s${i}`, name: 'down' }, checks }),
    )
  }
  let wasPassing = false
  consul.reject = () => void (wasPassing ||= passing(consul, 'down') !== '')
  await lead(t, consul, muster)
  await until(
    'all is written',
    () => consul.catalog.services.ofNode('n0').length === 71 && consul.catalog.nodes.all().length === 41,
  )
  t.ok(consul.writes.length <= 7, `${consul.writes.length} transactions`)
  t.equal(wasPassing, false)
})

void t.test("Consul's member is pruned once it has left or failed, and a running one is never overwritten", async t => {
  const clusters = await open(t)
  const { consul, muster } = clusters
  for (const status of ['alive', 'leaving', 'left', 'failed'] as const) {
    await addConsulAgent(consul, status, status)
    await addMachine(muster, status)
  }
  await addConsulAgent(consul, 'unrelated', 'failed')
  await addCopy(consul, 'foreign', randomUUID())
  await consul.put('/v1/catalog/register', { Node: 'external', Address: '192.0.2.3' })
  for (const name of ['foreign', 'external']) await addMachine(muster, name)
  const { reports, problems } = await lead(t, consul, muster)
  await waitFor(consul, 'failed,foreign,left')
  await reports(/^export-conflict: 2 nodes \(alive, leaving\) cannot be exported: in Consul, a Consul agent/)
  await reports(/1 node \(foreign\) .* another muster cluster/)
  await reports(/1 node \(external\) .* registered without an agent/)
  t.notMatch(problems(callerAllowed()).join(), /alive|foreign/)
  t.strictSame([...consul.members.keys()], ['old-1', 'alive', 'leaving', 'unrelated'])
  t.notMatch(consul.writes.map(({ body }) => body).join(), /alive|leaving|foreign|external/)
  consul.members.set('alive', gossip.failed)
  await waitFor(consul, 'alive,failed,foreign,left')
})

void t.test(
  'a machine goes back to Consul, whether its muster agent has left or failed, and in either order',
  async t => {
    const { consul, muster } = await open(t)
    const killed = await addMachine(muster, 'killed')
    const late = await addMachine(muster, 'late')
    await lead(t, consul, muster)
    await waitFor(consul, 'killed,late')
    await muster.catalog.execute(membersFailed([killed], hours(72)))
    await waitFor(consul, 'late')
    await addConsulAgent(consul, 'late')
    await addConsulAgent(consul, 'killed')
    await waitFor(muster, 'killed', 'old')
    await muster.catalog.execute(memberLeft(late, hours(1)))
    await waitFor(muster, 'killed,late', 'old')
    t.equal(passing(consul, 'old'), 'killed,late')
  },
)

void t.test('a copy that a Consul agent takes over between a read and a write is left alone', async t => {
  for (const change of ['leave', 'check'] as const) {
    const clusters = await open(t)
    const { consul, muster } = clusters
    const id = await addMachine(muster, 'n1')
    await addMachine(muster, 'here')
    await lead(t, consul, muster)
    await waitFor(consul, 'here,n1')
    consul.reject = (_, body) => {
      if (!body.includes('"n1"') || consul.members.has('n1')) return undefined
      consul.members.set('n1', gossip.alive)
      void consul.catalog.execute(register({ node: 'n1', id: randomUUID(), address: '192.0.2.9' }))
      return undefined
    }
    await (change === 'leave'
      ? muster.catalog.execute(memberLeft(id, hours(1)))
      : update(muster, 'n1', check('critical')))
    await until('the agent has started', () => consul.members.has('n1'))
    await settle(clusters)
    t.equal(passing(consul), 'here,n1', change)
  }
})

void t.test(
  'a cluster that has lost its members deletes no passing copy in doubt, and never a foreign one',
  async t => {
    const clusters = await open(t)
    const { consul, muster } = clusters
    await addMachine(muster, 'here')
    for (const name of ['a', 'b', 'c']) await addCopy(consul, name)
    await addCopy(consul, 'dead', clusterId, 'critical')
    await addCopy(consul, 'foreign', randomUUID(), 'critical')
    const { reports, skip, problems } = await lead(t, consul, muster)
    await reports(/^export-held: Consul has passing copies of 3 nodes \(a, b, c\)/)
    skip(unknownCopyGraceMs)
    await settle(clusters)
    t.strictSame(
      consul.catalog.nodes.all().map(({ node }) => node),
      ['a', 'b', 'c', 'foreign', 'here', 'old-1', 'probe'],
    )
    for (const name of ['a', 'b']) await addMachine(muster, name)
    await waitFor(consul, 'a,b,here')
    await until('no problem is left', () => problems().length === 0)
  },
)

void t.test(
  'a single unknown copy is deleted at once if the leader saw its member go, and otherwise later',
  async t => {
    const clusters = await open(t)
    const { consul, muster } = clusters
    const id = await addMachine(muster, 'pruned')
    await addMachine(muster, 'here')
    const { skip } = await lead(t, consul, muster)
    await waitFor(consul, 'here,pruned')
    await muster.catalog.execute(memberLeft(id, undefined))
    await waitFor(consul, 'here')
    await addCopy(consul, 'unknown')
    await settle(clusters)
    t.equal(passing(consul), 'here,unknown')
    skip(unknownCopyGraceMs)
    await waitFor(consul, 'here')
  },
)

void t.test('a denied change does not hold up the others, and is a problem and a lag', async t => {
  const served = await serveAcl(t)
  const consul = await startFakeConsul(t, served)
  const { ok } = served
  const rules =
    'node_prefix "" { policy = "write" } node "denied" { policy = "read" } service "web" { policy = "write" }'
  await ok('PUT', '/v1/acl/policy', { Name: 'mirror', Rules: rules })
  const token = randomUUID()
  await ok('PUT', '/v1/acl/token', { SecretID: token, Policies: [{ Name: 'mirror' }] })
  const muster = await serve(t)
  for (const name of ['denied', 'n1']) await addMachine(muster, name)
  await update(muster, 'n1', { Service: { Service: 'secret-db' } })
  consul.members.set('n1', gossip.left)
  consul.reject = path => (path.includes('force-leave') ? [403, 'Permission denied'] : undefined)
  const { reports, metrics, problems } = await lead(t, consul, muster, { token, allowUnprotected: true })
  await waitFor(consul, 'n1')
  await reports(/^export-failing: Consul denies changes to 2 nodes \(denied, n1\)/)
  await reports(/^export-failing: Consul does not prune/)
  t.ok(Number(metrics.now('mirror.export_lag_seconds')) > 0)
  t.notMatch(problems().join(), 'secret-db')
  consul.reject = () => [500, 'No cluster leader']
  await reports(/^export-failing: .* returned 500/)
})

void t.test('what needs a token here is not exported to a Consul that serves it to anyone, unless allowed', async t => {
  const acl = { ...settingsWith({}).acl, enabled: true, defaultPolicy: 'deny' } as const
  const consul = await startFakeConsul(t)
  const muster = await serveAcl(t, { acl })
  const rules = 'node_prefix "" { policy = "read" } node "vault" { policy = "deny" } service "web" { policy = "read" }'
  await muster.ok('PUT', '/v1/acl/policy', { Name: 'anyone', Rules: rules })
  await muster.ok('PUT', `/v1/acl/token/${anonymousAccessor}`, { Policies: [{ Name: 'anyone' }] })
  const admin = { ...muster, put: (path: string, body?: unknown) => muster.put(`${path}?token=${master}`, body) }
  for (const name of ['n1', 'vault']) await addMachine(admin, name)
  await update(admin, 'n1', {
    Service: { Service: 'db' },
    Check: { Name: 'db-up', Status: 'passing', ServiceID: 'db' },
  })
  const first = await lead(t, consul, muster)
  await waitFor(consul, 'n1')
  await first.reports(/^export-unprotected: .* are not exported/)
  t.notMatch(consul.writes.map(({ body }) => body).join(), /vault|"db|db-up/)
  first.stop()

  const allowed = await lead(t, consul, muster, { allowUnprotected: true })
  await waitFor(consul, 'n1', 'db')
  allowed.stop()
  const last = await lead(t, consul, muster)
  await last.reports(/^export-unprotected: Consul serves exported/)
  await update(admin, 'vault', check('critical'))
  await waitFor(consul, 'n1')
})

void t.test(
  'copies that nothing updates are a problem, and one command removes only those of this cluster',
  async t => {
    const { consul, muster } = await open(t)
    const other = randomUUID()
    await addMachine(muster, 'n1')
    await addCopy(consul, 'foreign', other)
    const { reload, reports, problems } = await lead(t, consul, muster)
    await waitFor(consul, 'foreign,n1')
    reload({ export: false })
    await reports(/^export-stopped: Consul has 1 node of this cluster/)
    const run = (target: Served, ...flags: readonly string[]) =>
      commandLine([
        'mirror',
        'remove-copies',
        `-from=${consul.address}`,
        `-http-addr=127.0.0.1:${target.port}`,
        ...flags,
      ])
    const exporting = await serve(t, { mirror: { ...muster.settings.mirror, address: consul.address, export: true } })
    await exporting.catalog.execute(initializeClusterId(clusterId))
    t.match(await run(exporting), { code: 1, err: /the export is running/ })
    t.match(await run(await serve(t)), { code: 1, err: /in no muster cluster/ })
    await addCopy(consul, 'stale')
    t.match(await run(exporting, '-stale'), { code: 0, out: 'Removed stale\nRemoved the copies of 1 node.\n' })
    t.match(await run(muster), { code: 0, out: 'Removed n1\nRemoved the copies of 1 node.\n' })
    await until('the problem is gone', () => problems().length === 0)
    t.equal(passing(consul), 'foreign')
    t.match(await run(muster, `-cluster-id=${other}`), { code: 0, out: 'Removed foreign' })
    t.strictSame(
      consul.catalog.nodes.all().map(({ node }) => node),
      ['old-1'],
    )
  },
)

void t.test('an import skips copies', async t => {
  const { consul, muster } = await open(t)
  await addCopy(consul, 'copy')
  const { code, err } = await commandLine(['import', `-from=${consul.address}`, `-http-addr=127.0.0.1:${muster.port}`])
  t.match({ code, err }, { code: 0, err: '1 node (copy): a copy that muster exported to Consul' })
  t.strictSame(muster.catalog.nodes.all(), [])
})
