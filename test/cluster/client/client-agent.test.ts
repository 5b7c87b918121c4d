import { mkdirSync, readFileSync, rmSync } from 'node:fs'
import path from 'node:path'
import type { Test } from 'tap'
import t from 'tap'
import { defaultAutopilot } from '../../../src/model/catalog/autopilot.js'
import {
  Catalog,
  preparedQueries,
  register,
  type CheckData,
  type NodeData,
  type ServiceData,
} from '../../../src/catalog/index.js'
import {
  ClientMembership,
  ClusterMembership,
  registerQueryHandler,
  registerSyncHandlers,
  remoteQueries,
  remoteSyncTarget,
  serversFile,
  ServerPool,
  type AgentInfo,
  type ClientMembershipOptions,
  type ServerInfo,
} from '../../../src/cluster/index.js'
import { createRpcClient, type RpcClient, type RpcServer } from '../../../src/cluster/rpc/index.js'
import { systemClock } from '../../../src/lib/async/clock.js'
import { StallClock } from '../../../src/lib/async/stall-clock.js'
import { hours, seconds } from '../../../src/lib/time/duration.js'
import { openMemoryStore } from '../../../src/store/index.js'
import { RecordingLog } from '../../support/recording-log.js'
import { testRpcServer } from '../../support/rpc-server.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { FakeClock } from '../../support/fake-clock.js'
import { newRandom } from '../../support/seeded.js'
import { until } from '../../support/until.js'
import { newAutoJoin, scriptEntry } from '../../auto-join/lookups.js'
import { machine, agentInfo, serverInfo, uuid } from '../membership/samples.js'

function calls(t: Test): RpcClient {
  const rpc = createRpcClient({ clock: systemClock })
  t.teardown(() => {
    rpc.close()
  })
  return rpc
}

const withBoundPorts = (info: AgentInfo, server: RpcServer): AgentInfo => ({
  ...info,
  address: '127.0.0.1',
  ports: { ...info.ports, lan: server.ports.lan },
})

/** Starts a single server that accepts client agents. */
async function startServer(t: Test, name = 's1', datacenter = 'dc1') {
  const store = openMemoryStore({ clock: systemClock })
  const catalog = await Catalog.open({ store, clock: systemClock })
  const rpc = testRpcServer()
  const client = calls(t)
  const self = (): ServerInfo => ({
    ...withBoundPorts(serverInfo(name, name.slice(1), { datacenter }), rpc),
    server: true,
  })
  const membership = new ClusterMembership({
    machine,
    self,
    expect: 1,
    store: 'single-server',
    catalog,
    calls: { server: rpc, client },
    reconnectTimeout: hours(72),
    holdTimeout: seconds(7),
    autopilot: defaultAutopilot,
    encrypted: false,
    stalls: new StallClock(systemClock),
    probeKey: 'key',
    hostResponds: () => Promise.resolve(true),
    clock: systemClock,
    random: newRandom(),
    log: new RecordingLog(),
  })
  registerSyncHandlers(rpc, catalog)
  registerQueryHandler(rpc, nodeName => preparedQueries({ catalog, random: newRandom(), datacenter, nodeName }))
  await rpc.start()
  await membership.start()
  const stop = async (): Promise<void> => {
    await membership.close()
    await rpc.close()
  }
  t.teardown(async () => {
    await stop()
    catalog.close()
    await store.close()
  })
  return { catalog, membership, self, address: `127.0.0.1:${rpc.ports.lan}`, stop }
}

/** Creates the cluster components of a client agent. */
async function startClient(
  t: Test,
  given: Partial<ClientMembershipOptions> & {
    readonly name?: string
    readonly digit?: string
    readonly known?: readonly ServerInfo[]
    readonly datacenter?: string
  } = {},
) {
  const rpc = calls(t)
  const server = testRpcServer()
  const { name = 'c1', digit = 'c1', known = [], datacenter = 'dc1', ...more } = given
  const self = (): AgentInfo => withBoundPorts(agentInfo(name, digit, { datacenter }), server)
  const remembered: (readonly ServerInfo[])[] = []
  const pool = new ServerPool({
    agentId: uuid(digit),
    initial: known,
    rpc,
    clock: given.clock ?? systemClock,
    random: newRandom(),
    log: new RecordingLog(),
    changed: servers => {
      remembered.push(servers)
    },
  })
  const log = new RecordingLog()
  let contacts = 0
  const membership = new ClientMembership({
    machine,
    self,
    pool,
    probeKey: 'key',
    agentRpc: rpc,
    server,
    port: 8301,
    startJoin: [],
    retryJoin: [],
    retryInterval: 50,
    retryMax: 0,
    onConnected: () => {
      contacts++
    },
    onJoinExhausted: () => undefined,
    clock: systemClock,
    random: newRandom(),
    log,
    ...more,
  })
  await server.start()
  t.teardown(async () => {
    await membership.close()
    await server.close()
  })
  return { membership, pool, log, remembered, self, address: `127.0.0.1:${server.ports.lan}`, contacts: () => contacts }
}

void t.test('a client agent joins through a server, appears in the members and the catalog, and leaves', async t => {
  const s1 = await startServer(t)
  const c1 = await startClient(t)
  await c1.membership.start()
  t.match(c1.membership.members(), [{ name: 'c1', status: 'alive' }], 'before the join')
  t.equal(c1.membership.leader(), '')
  t.equal(await c1.membership.join([s1.address], false), 1)
  await until('the client agent lists both members', () => c1.membership.members().length === 2)
  t.match(
    c1.membership.members().map(({ name, status, tags }) => [name, status, tags.role]),
    [
      ['c1', 'alive', 'node'],
      ['s1', 'alive', 'consul'],
    ],
  )
  t.match(
    s1.membership.members().map(({ name }) => name),
    ['c1', 's1'],
  )
  t.equal(s1.catalog.checks.get('c1', 'serfHealth')?.status, 'passing')
  t.equal(c1.membership.leader(), s1.membership.leader())
  t.equal(c1.contacts(), 1, 'onConnected is called once')
  t.match(await c1.membership.stats(), {
    consul: { known_servers: '1' },
    serf_lan: { members: '2', failed: '0', left: '0' },
  })
  t.match(c1.remembered.at(-1), [{ name: 's1' }])
  await c1.membership.leave()
  await until('the node is removed from the catalog', () => s1.catalog.nodes.find('c1') === undefined)
  t.match(s1.membership.members(), [{ name: 'c1', status: 'left' }, Object])
})

void t.test('a client agent joins through a server, or by retry_join through another client agent', async t => {
  const s1 = await startServer(t)
  const c1 = await startClient(t, { startJoin: [s1.address] })
  await c1.membership.start()
  const c2 = await startClient(t, { name: 'c2', digit: 'c2', retryJoin: [c1.address, '127.0.0.1:1'] })
  await c2.membership.start()
  await until('all are members', () => s1.membership.members().length === 3 && c2.membership.connected)
  t.match(c2.pool.servers(), [{ name: 's1' }])
  await t.rejects(c1.membership.join(['127.0.0.1:1'], false), {
    code: 'CLUSTER_JOIN_FAILED',
    message: /Failed to join 127.0.0.1:1/,
  })
  await t.rejects(c1.membership.join([s1.address], true), { code: 'CLUSTER_JOIN_FAILED' })
})

void t.test('a client agent cannot join a server or a client agent of another datacenter', async t => {
  const s1 = await startServer(t)
  const foreign = await startClient(t, { datacenter: 'dc2' })
  await t.rejects(foreign.membership.join([s1.address], false), {
    code: 'CLUSTER_JOIN_FAILED',
    message: /part of wrong datacenter 'dc1'/,
  })
  const c1 = await startClient(t, { name: 'c3', digit: 'c3' })
  await t.rejects(foreign.membership.join([c1.address], false), {
    code: 'CLUSTER_JOIN_FAILED',
    message: /wrong datacenter/,
  })
})

void t.test('a client agent gives up when retry_join runs out of attempts', async t => {
  let ended: unknown
  const c1 = await startClient(t, {
    retryJoin: ['127.0.0.1:1'],
    retryInterval: 5,
    retryMax: 3,
    onJoinExhausted: error => {
      ended = error
    },
  })
  await c1.membership.start()
  await until('the join attempts are exhausted', () => ended !== undefined)
  t.match(ended, { code: 'CLUSTER_JOIN_EXHAUSTED' })
})

void t.test('a client agent fails to start if a live agent already has its node name', async t => {
  const s1 = await startServer(t)
  const c1 = await startClient(t, { known: [s1.self()] })
  await c1.membership.start()
  const twin = await startClient(t, { known: [s1.self()], digit: 'dd' })
  await t.rejects(twin.membership.start(), { message: /c1/ })
})

void t.test('a client agent notices that its server is down, and reconnects through another server', async t => {
  const s1 = await startServer(t)
  const c1 = await startClient(t, { known: [s1.self()] })
  await c1.membership.start()
  t.equal(c1.membership.connected, true)
  await s1.stop()
  await until('the client agent is disconnected', () => !c1.membership.connected)
  const s2 = await startServer(t, 's2')
  t.equal(await c1.membership.join([s2.address], false), 1)
  await until('the new server has registered the node', () => s2.catalog.nodes.find('c1') !== undefined)
  await until('onConnected is called again', () => c1.contacts() === 2)
})

void t.test('a client agent forwards force-leave to a server and returns its error', async t => {
  const s1 = await startServer(t)
  const c1 = await startClient(t, { known: [s1.self()] })
  await c1.membership.start()
  await t.rejects(c1.membership.forceLeave('nobody', false, ''), { message: /nobody/ })
})

void t.test('thousands of client agents spread evenly over the servers, and a new server gets its share', async t => {
  const deps = { rpc: calls(t), clock: systemClock, random: newRandom(), log: new RecordingLog() }
  const servers = ['1', '2', '3'].map(digit => serverInfo(`s${digit}`, digit, { address: `127.0.0.${digit}` }))
  const first = (known: readonly ServerInfo[]): ReadonlyMap<string, string> =>
    new Map(
      Array.from({ length: 2000 }, (_, i) => {
        const id = uuid(i.toString(16))
        return [id, new ServerPool({ ...deps, agentId: id, initial: known }).selector.addresses()[0] ?? '']
      }),
    )
  const three = first(servers)
  const counted = (choices: ReadonlyMap<string, string>): number[] => {
    const counts = new Map<string, number>()
    for (const address of choices.values()) counts.set(address, (counts.get(address) ?? 0) + 1)
    return [...counts.values()]
  }
  t.ok(
    counted(three).every(count => count > 550 && count < 790),
    `evenly: ${counted(three).join()}`,
  )
  const four = first([...servers, serverInfo('s4', '4', { address: '127.0.0.4' })])
  t.ok(
    counted(four).every(count => count > 400 && count < 600),
    `evenly again: ${counted(four).join()}`,
  )
  t.ok(
    [...four].every(([id, address]) => address === three.get(id) || address.startsWith('127.0.0.4')),
    'agents move only to the new server',
  )
})

void t.test('a client agent saves its known servers and its lease to disk, and retries a failed write', async t => {
  const directory = temporaryDirectory(t)
  const log = new RecordingLog()
  const clock = new FakeClock()
  const file = serversFile(directory, clock, log)
  t.strictSame(await file.read(), { servers: [], leaseMs: undefined })
  const servers = { servers: [serverInfo('s1', '1'), serverInfo('s2', '2')], leaseMs: 48_000 }
  file.write({ servers: servers.servers.slice(0, 1), leaseMs: 8000 })
  file.write(servers)
  await file.close()
  t.strictSame(await serversFile(directory, clock, log).read(), servers)
  t.match(readFileSync(path.join(directory, 'known-servers.json'), 'utf8'), /"s2"/)
  t.strictSame(log.lines, [])

  rmSync(directory, { recursive: true })
  const again = serversFile(directory, clock, log)
  again.write(servers)
  await until('the failure is logged', () => log.messages('warn').length === 1)
  await clock.advance(10_000)
  await until('the retry has failed too', () => clock.pending === 1)
  t.strictSame(log.messages('warn'), ['failed to persist the known servers; retrying'], 'logged once')
  mkdirSync(directory)
  await clock.advance(10_000)
  await again.close()
  t.strictSame(await again.read(), servers)
  t.equal(clock.pending, 0)
})

const node: NodeData = { node: 'c1', id: uuid('c1'), address: '192.0.2.1', taggedAddresses: null, meta: { rack: 'r1' } }
const service = (id: string): ServiceData => ({
  node: 'c1',
  id,
  name: id,
  kind: '',
  tags: ['a', 'b'],
  address: '',
  taggedAddresses: null,
  meta: {},
  port: 80,
  socketPath: '',
  weights: { passing: 1, warning: 1 },
  enableTagOverride: false,
})
const check = (id: string, serviceId: string): CheckData => ({
  node: 'c1',
  id,
  name: id,
  status: 'passing',
  notes: '',
  output: '',
  serviceId,
  type: 'ttl',
  definition: {},
})

void t.test('a client agent syncs its services and checks to the catalog in batches, and reads them back', async t => {
  const s1 = await startServer(t)
  const c1 = await startClient(t, { known: [s1.self()] })
  const target = remoteSyncTarget(c1.pool)
  t.strictSame(await target.read('c1', ''), { node: undefined, services: [], checks: [] })
  const services = Array.from({ length: 2500 }, (_, i) => service(`s${i}`))
  await target.write(
    {
      node,
      put: {
        services,
        checks: [
          check('disk', ''),
          ...services.map(({ id }) => check(`up-${id}`, id)),
          { ...check('long', 's1'), output: 'x'.repeat(100_000) },
        ],
      },
      remove: { services: [], checks: [] },
    },
    '',
  )
  t.equal(s1.catalog.services.ofNode('c1').length, 2500)
  t.equal(s1.catalog.checks.ofNode('c1').length, 2502)
  const back = await target.read('c1', '')
  t.match(back.node, node)
  t.strictSame(
    back.services.find(({ id }) => id === 's7'),
    s1.catalog.services.get('c1', 's7'),
  )
  await target.write(
    {
      node,
      put: { services: [], checks: [] },
      remove: { services: services.slice(1).map(({ id }) => id), checks: ['disk'] },
    },
    '',
  )
  t.match(s1.catalog.services.ofNode('c1'), [{ id: 's0' }])
  t.strictSame(
    s1.catalog.checks
      .ofNode('c1')
      .map(({ id }) => id)
      .sort(),
    ['up-s0'],
  )
  const alone = await startClient(t, { name: 'c2', digit: 'c2' })
  await t.rejects(remoteSyncTarget(alone.pool).read('c2', ''), {
    code: 'CLUSTER_NO_SERVERS',
    message: 'No known Consul servers',
  })
})

void t.test('a client agent forwards a prepared query to a server; an unknown name has no result', async t => {
  const s1 = await startServer(t)
  await s1.catalog.execute(register({ node: 'n1', address: '192.0.2.1', service: { name: 'web', port: 80 } }))
  const c1 = await startClient(t, { known: [s1.self()] })
  const queries = remoteQueries({
    pool: c1.pool,
    nodeName: 'c1',
    token: () => '',
    mayUseCache: () => true,
    clock: systemClock,
  })
  t.equal(await queries.resolve('none', { address: '192.0.2.7', subnet: undefined }, 0), undefined)
})

void t.test('a client agent repeats auto-join when its known servers are stale or have been replaced', async t => {
  const stale = await startServer(t, 's9')
  const s1 = await startServer(t)
  const known = [stale.self()]
  await stale.stop()
  const clock = new FakeClock()
  const script = scriptEntry(t, `echo ${s1.address}`)
  const c1 = await startClient(t, { known, clock, autoJoin: newAutoJoin(t, [script.entry], { clock }) })
  const reaches = (name: string) =>
    until(`the client agent connects to ${name}`, async () => {
      await clock.advance(2000)
      return c1.membership.connected && c1.membership.servers().some(server => server.name === name)
    })
  await c1.membership.start()
  await reaches('s1')
  const s2 = await startServer(t, 's2')
  script.write(`echo ${s2.address}`)
  await s1.stop()
  await reaches('s2')
  t.strictSame(c1.membership.problems(), [])
})

void t.test('a client agent is not ready while its server lacks the RPC that reports readiness', async t => {
  const s1 = await startServer(t)
  const c1 = await startClient(t, { known: [s1.self()] })
  await c1.membership.start()
  t.ok(c1.membership.connected)
  t.hasStrict(await c1.membership.readiness(), { writable: false })
})
