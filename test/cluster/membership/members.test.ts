import t from 'tap'
import { createSession, deregister, kvAcquire, register } from '../../../src/catalog/index.js'
import { reconcile } from '../../../src/cluster/membership/reconcile-task.js'
import { hours, milliseconds, seconds } from '../../../src/lib/time/duration.js'
import { MusterError } from '../../../src/lib/errors.js'
import { RecordingLog } from '../../support/recording-log.js'
import { agentInfo, heartbeatOf, pass, serverInfo, memberStatuses, startServer, uuid } from './samples.js'
import { blockFor } from '../../support/block-for.js'

type Started = Awaited<ReturnType<typeof startServer>>
const method = {
  heartbeat: 'member/heartbeat',
  list: 'member/list',
  leave: 'member/leave',
  forceLeave: 'member/force-leave',
  restart: 'member/restart',
} as const
const session = (id: string, node: string) => ({
  id,
  node,
  name: '',
  behavior: '',
  ttl: '',
  lockDelay: milliseconds(0),
  nodeChecks: ['serfHealth'],
  serviceChecks: [],
  checks: [],
})

const announceRestart = ({ calls, catalog }: Pick<Started, 'calls' | 'catalog'>, digit: string) =>
  calls.call(method.restart, {
    id: uuid(digit),
    info: catalog.members.get(uuid(digit))?.info,
    grace: 30_000,
    leaves: false,
  })

/** A client agent that sends a heartbeat every two seconds until it is stopped. */
function client({ calls, clock }: Started, name: string, digit: string, given: Parameters<typeof agentInfo>[2] = {}) {
  const state = { lives: true }
  const info = agentInfo(name, digit, given)
  const beat = () => calls.call(method.heartbeat, heartbeatOf(info))
  const again = (): void => {
    clock.after(2000, () => {
      if (!state.lives) return
      void beat()
      again()
    })
  }
  again()
  return {
    info,
    beat,
    stop: () => {
      state.lives = false
    },
  }
}

void t.test('the members and the catalog track a client agent as it joins, fails, recovers and leaves', async t => {
  const server = await startServer(t, serverInfo('s1', 'a'))
  const { catalog, clock, calls, membership } = server
  const c1 = client(server, 'c1', 'c')
  t.match(await c1.beat(), {
    ttl: 8000,
    every: 8000 / 3,
    servers: [{ id: uuid('a'), name: 's1', server: true }],
    leader: '127.0.0.1:8300',
    peers: ['127.0.0.1:8300'],
    datacenters: ['dc1'],
    membersRevision: catalog.members.topics.all().index,
  })
  t.strictSame(memberStatuses(membership), ['c1 alive', 's1 alive'])
  t.match(membership.members()[0], {
    id: uuid('c'),
    address: '127.0.0.9',
    port: 8301,
    tags: { role: 'node', dc: 'dc1', build: '1.10.0:1.0.0' },
  })
  t.match(catalog.nodes.find('c1'), { id: uuid('c'), address: '127.0.0.9' })
  t.equal(catalog.checks.get('c1', 'serfHealth')?.status, 'passing')
  t.equal(catalog.services.get('c1', 'consul'), undefined)
  t.match(await calls.call(method.list, {}), {
    revision: catalog.members.topics.all().index,
    members: [{ name: 'c1' }, { name: 's1' }],
  })

  await catalog.execute(
    register({
      node: 'c1',
      id: uuid('c'),
      address: '127.0.0.9',
      service: { name: 'web' },
      checks: [{ name: 'web', serviceId: 'web', status: 'passing' }],
    }),
  )
  await catalog.execute(createSession(session(uuid('1'), 'c1'), seconds(10)))
  t.ok((await catalog.execute(kvAcquire({ key: 'lock', flags: 0n, value: Buffer.from('x') }, uuid('1')))).result)
  const settled = catalog.revision
  await pass(clock, 60_000)
  t.equal(catalog.revision, settled, 'heartbeats of a live agent write nothing')

  c1.stop()
  await pass(clock, 13_000)
  t.strictSame(memberStatuses(membership), ['c1 failed', 's1 alive'])
  t.match(catalog.checks.get('c1', 'serfHealth'), { status: 'critical', output: 'Agent not live or unreachable' })
  t.equal(catalog.checks.get('c1', 'web')?.status, 'passing', 'other checks retain their last status')
  t.equal(catalog.sessions.get(uuid('1')), undefined)
  t.equal(catalog.kv.get('lock')?.session, '')
  t.equal(
    catalog.checks.get('c1', 'serfHealth')?.modified,
    catalog.kv.get('lock')?.modified,
    'its locks are released in the same revision',
  )
  t.equal(catalog.members.get(uuid('c'))?.modified, catalog.kv.get('lock')?.modified)

  await c1.beat()
  t.strictSame(memberStatuses(membership), ['c1 alive', 's1 alive'])
  t.equal(catalog.checks.get('c1', 'serfHealth')?.status, 'passing')
  t.ok(catalog.services.get('c1', 'web'), 'its services are retained')

  await calls.call(method.leave, { id: uuid('c'), info: agentInfo('c1', 'c') })
  t.strictSame(memberStatuses(membership), ['c1 left', 's1 alive'])
  t.strictSame(
    [...catalog.nodes.all()].map(({ node }) => node),
    ['s1'],
  )
  t.strictSame(catalog.services.ofNode('c1'), [])
  await pass(clock, 23 * 3_600_000)
  t.strictSame(memberStatuses(membership), ['c1 left', 's1 alive'])
  await pass(clock, 2 * 3_600_000)
  t.strictSame(memberStatuses(membership), ['s1 alive'], 'forgotten after a day')
})

void t.test('a failed member and its node are reaped after reconnect_timeout, unless it returns first', async t => {
  const server = await startServer(t, serverInfo('s1', 'a'), { reconnectTimeout: hours(1) })
  const { catalog, clock, membership } = server
  const c1 = client(server, 'c1', 'c')
  const c2 = client(server, 'c2', 'd')
  await Promise.all([c1.beat(), c2.beat()])
  c1.stop()
  c2.stop()
  await pass(clock, 20_000)
  t.strictSame(memberStatuses(membership), ['c1 failed', 'c2 failed', 's1 alive'])
  await pass(clock, 50 * 60_000)
  const again = client(server, 'c2', 'd')
  await again.beat()
  await pass(clock, 50 * 60_000)
  t.strictSame(memberStatuses(membership), ['c2 alive', 's1 alive'])
  t.strictSame(
    [...catalog.nodes.all()].map(({ node }) => node),
    ['c2', 's1'],
  )
  again.stop()
})

void t.test('force-leave marks a failed member as left or prunes it, and a live member refutes it', async t => {
  const server = await startServer(t, serverInfo('s1', 'a'))
  const { catalog, clock, calls, membership } = server
  const c1 = client(server, 'c1', 'c')
  const c2 = client(server, 'c2', 'd')
  const c3 = client(server, 'c3', 'e')
  await Promise.all([c1.beat(), c2.beat(), c3.beat()])
  c1.stop()
  c2.stop()
  await pass(clock, 20_000)
  await membership.forceLeave('c1', false)
  await membership.forceLeave('C2.dc1', true)
  await calls.call(method.forceLeave, { name: 'c3', prune: false })
  t.strictSame(
    memberStatuses(membership),
    ['c1 left', 'c3 leaving', 's1 alive'],
    'c1 has left, c2 is pruned, and the live c3 is shown as leaving',
  )
  t.match(
    await calls.call(method.list, {}),
    { members: [{ name: 'c1' }, { name: 'c3', status: 'alive' }, { name: 's1' }] },
    'the member list for client agents does not show the leaving status',
  )
  await pass(clock, 500)
  t.strictSame(memberStatuses(membership), ['c1 left', 'c3 alive', 's1 alive'], 'c3 has refuted it')
  t.strictSame(
    [...catalog.nodes.all()].map(({ node }) => node),
    ['c3', 's1'],
  )
  await membership.forceLeave('c1', true)
  t.strictSame(memberStatuses(membership), ['c3 alive', 's1 alive'])
  await t.rejects(membership.forceLeave('c1', true), { code: 'CLUSTER_UNKNOWN_MEMBER' })
  await t.rejects(calls.call(method.forceLeave, { name: 'x', prune: false }), {
    message: "agent: No node found with name 'x'",
  })
  c3.stop()
})

void t.test('renaming a node is atomic, and leaves no member or service under the old name', async t => {
  const server = await startServer(t, serverInfo('s1', 'a'))
  const { catalog, membership } = server
  await client(server, 'old', 'c').beat()
  await catalog.execute(
    register({ node: 'old', id: uuid('c'), address: '127.0.0.9', meta: { rack: 'r1' }, service: { name: 'web' } }),
  )
  await announceRestart(server, 'c')
  const seen: string[] = []
  const before = catalog.revision
  const renamed = client(server, 'new', 'c')
  const watching = catalog.wait(catalog.nodes.topics.all(), before, 1000).then(() => {
    seen.push([...catalog.nodes.all()].map(({ node }) => node).join())
  })
  await renamed.beat()
  await watching
  t.strictSame(seen, ['new,s1'])
  t.strictSame(memberStatuses(membership), ['new alive', 's1 alive'])
  t.match(catalog.nodes.find('new'), { id: uuid('c'), meta: { rack: 'r1' } })
  t.equal(catalog.services.ofNode('old').length, 0)
})

void t.test('a heartbeat from a new address updates the member and its catalog node', async t => {
  const server = await startServer(t, serverInfo('s1', 'a'))
  await client(server, 'c1', 'c').beat()
  await announceRestart(server, 'c')
  await client(server, 'c1', 'c', { address: '127.0.0.10' }).beat()
  t.strictSame(memberStatuses(server.membership), ['c1 alive', 's1 alive'])
  t.equal(server.catalog.nodes.find('c1')?.address, '127.0.0.10')
  t.equal(server.membership.members()[0]?.address, '127.0.0.10')
})

void t.test(
  "a node name in use is rejected until its owner's liveness lease expires, and can then be taken over",
  async t => {
    const server = await startServer(t, serverInfo('s1', 'a'))
    const { catalog, clock, membership } = server
    const owner = client(server, 'web', 'c')
    await owner.beat()
    await catalog.execute(register({ node: 'web', id: uuid('c'), address: '127.0.0.9', service: { name: 'old' } }))
    await catalog.execute(createSession(session(uuid('1'), 'web'), seconds(10)))
    const other = client(server, 'WEB', 'd', { address: '127.0.0.10' })
    const revision = catalog.revision
    await t.rejects(other.beat(), {
      code: 'CLUSTER_NAME_TAKEN',
      message: new RegExp(`reserved by node ${uuid('c')} with name web \\(127.0.0.9\\).*within 8 s`),
    })
    t.equal(catalog.revision, revision, 'nothing was written')
    owner.stop()
    other.stop()
    // The lease has lapsed, and the leader has not processed that yet.
    await pass(clock, 8500)
    await other.beat()
    t.strictSame(memberStatuses(membership), ['WEB alive', 's1 alive'])
    t.match(catalog.nodes.find('web'), { id: uuid('d'), node: 'WEB', address: '127.0.0.10' })
    t.equal(catalog.services.get('web', 'old'), undefined)
    t.equal(catalog.sessions.get(uuid('1')), undefined, "the previous owner's session is destroyed")
    t.equal(catalog.checks.get('web', 'serfHealth')?.status, 'passing')
    await t.rejects(owner.beat(), { code: 'CLUSTER_NAME_TAKEN' }, 'the name has a new owner')
    await t.rejects(client(server, 's1', 'e').beat(), { code: 'CLUSTER_NAME_TAKEN' }, "a server's own name")
    await t.rejects(client(server, 'c9', 'a').beat(), { code: 'CLUSTER_ID_CLONED' }, "a server's own id")
  },
)

void t.test('a hundred agents that vanish at once are marked as failed in batched writes', async t => {
  const server = await startServer(t, serverInfo('s1', 'a'))
  const { catalog, clock, membership } = server
  const infos = Array.from({ length: 100 }, (_, i) => agentInfo(`c${i}`, String(i + 1000)))
  await Promise.all(infos.map(info => server.calls.call(method.heartbeat, heartbeatOf(info))))
  t.equal(catalog.checks.inState('passing').length, 101)
  const before = catalog.revision
  await pass(clock, 20_000)
  t.equal(membership.members().filter(({ status }) => status === 'failed').length, 100)
  t.equal(catalog.checks.inState('critical').length, 100)
  // The leases expire one by one, but the failures are written in batches.
  t.ok(catalog.revision - before <= 100 + 10, `${catalog.revision - before} revisions`)
})

void t.test('members of a large cluster get liveness leases with a longer TTL', async t => {
  const server = await startServer(t, serverInfo('s1', 'a'))
  const infos = Array.from({ length: 260 }, (_, i) => agentInfo(`c${i}`, String(i + 1000)))
  const beat = (info = agentInfo('', '')) => server.calls.call(method.heartbeat, heartbeatOf(info))
  const [first] = infos
  for (const info of infos.slice(0, 130)) await beat(info)
  t.match(await beat(first), { ttl: 8000 }, 'a slightly short lease is not replaced at once')
  for (const info of infos.slice(130)) await beat(info)
  t.match(await beat(first), { ttl: 24_000 })
  t.equal(server.catalog.livenessMarkers.get(uuid('1000'))?.ttl, 24_000)
  t.equal(server.catalog.livenessMarkers.get(uuid('1001'))?.ttl, 8000)
  const { dueIn } = (await beat(first)) as { dueIn: number }
  t.equal((server.clock.monotonic() + dueIn) % 512, 0, 'the next heartbeat is due at a slot')
  t.ok(Math.abs(dueIn - 8000) <= 800 + 256, 'about a third of the lease from now')
})

void t.test(
  'reconciling hundreds of members with the catalog yields to the event loop and does not undo concurrent changes',
  async t => {
    const { catalog, calls, clock } = await startServer(t, serverInfo('s1', 'a'))
    const beat = (i: number, address = '127.0.0.9') =>
      calls.call(method.heartbeat, heartbeatOf(agentInfo(`c${1000 + i}`, String(1000 + i), { address })))
    await Promise.all(Array.from({ length: 900 }, (_, i) => beat(i)))
    await announceRestart({ calls, catalog }, '1899')
    const parts = { catalog, clock, countsAsAlive: () => false, reconnectTimeout: hours(72), log: new RecordingLog() }
    const signal = new AbortController().signal
    // The pass reads this for each member, so it lasts for many slices on any machine.
    Object.defineProperty(signal, 'aborted', { get: () => (blockFor(0.2), false) })
    const compared = reconcile(parts, signal).then(() => 'compared')
    t.equal(await Promise.race([compared, beat(899, '127.0.0.10').then(() => 'moved')]), 'moved')
    await compared
    t.equal(catalog.members.get(uuid('1899'))?.info.address, '127.0.0.10')
  },
)

void t.test(
  'a heartbeat with a new address or tags updates the catalog, even after a run of unchanged heartbeats',
  async t => {
    const { catalog, calls } = await startServer(t, serverInfo('s1', 'a'))
    const usual = heartbeatOf(agentInfo('c1', 'c'))
    const settle = async (): Promise<void> => {
      for (let i = 0; i < 3; i++) await calls.call(method.heartbeat, usual)
    }
    for (const removed of [{ node: 'c1', checkId: 'serfHealth' }, { node: 'c1' }]) {
      await settle()
      await catalog.execute(deregister(removed))
      t.equal(catalog.checks.get('c1', 'serfHealth'), undefined)
      await calls.call(method.heartbeat, usual)
      t.equal(catalog.checks.get('c1', 'serfHealth')?.status, 'passing')
    }
    for (const change of [{ tags: { ...usual.tags, acls: '1' } }, { info: { ...usual.info, address: '127.0.0.10' } }]) {
      await settle()
      if ('info' in change) await announceRestart({ calls, catalog }, 'c')
      await calls.call(method.heartbeat, { ...usual, ...change })
      t.match(catalog.members.get(uuid('c')), change)
    }
  },
)

void t.test('a new leader waits one liveness lease TTL before it marks members as failed', async t => {
  const first = await startServer(t, serverInfo('s1', 'a'))
  const c1 = client(first, 'c1', 'c')
  await c1.beat()
  // After a long outage of the whole cluster, a member has a record but no lease.
  c1.stop()
  const { lease = '', ttl = 0 } = first.catalog.livenessMarkers.get(uuid('c')) ?? {}
  await first.stop()
  await first.store.resumeLease(lease as never, ttl as never).revoke()
  const again = await startServer(t, serverInfo('s1', 'a'), { memory: first.store, fake: first.clock })
  await pass(again.clock, 7000)
  t.strictSame(memberStatuses(again.membership), ['c1 alive', 's1 alive'])
  await again.calls.call(method.heartbeat, heartbeatOf(c1.info))
  await pass(again.clock, 4000)
  t.strictSame(memberStatuses(again.membership), ['c1 alive', 's1 alive'])
  t.notOk(again.log.messages('warn').length)
  await pass(again.clock, 8000)
  t.strictSame(memberStatuses(again.membership), ['c1 failed', 's1 alive'])
})

void t.test('invalid heartbeats and leave requests write nothing to the catalog', async t => {
  const server = await startServer(t, serverInfo('s1', 'a'))
  const revision = server.catalog.revision
  for (const body of [null, {}, { info: serverInfo('x', 'f') }]) {
    await t.rejects(server.calls.call(method.heartbeat, body), MusterError)
  }
  await t.rejects(server.calls.call(method.heartbeat, { info: agentInfo('x', 'f', { datacenter: 'dc9' }) }), {
    message: /Member 'x' part of wrong datacenter 'dc9'/,
    status: 400,
  })
  await t.rejects(server.calls.call(method.leave, { id: uuid('a'), info: serverInfo('s1', 'a') }), {
    code: 'CLUSTER_UNKNOWN_MEMBER',
  })
  await server.calls.call(method.leave, { id: uuid('f'), info: agentInfo('x', 'f') })
  t.equal(server.catalog.revision, revision)
})

void t.test("a member's tags and catalog record show whether it has ACLs enabled", async t => {
  const started = await startServer(t, serverInfo('n1', 'a', { acls: true }))
  for (const [name, digit, given] of [
    ['with', 'b', { acls: true }],
    ['without', 'c', {}],
  ] as const)
    await client(started, name, digit, given).beat()
  const acls = started.membership.members().map(({ name, tags }) => [name, tags.acls])
  t.strictSame(Object.fromEntries(acls), { n1: '1', with: '1', without: '0' })
  t.equal(started.catalog.members.named('with')[0]?.info.acls, true)
})
