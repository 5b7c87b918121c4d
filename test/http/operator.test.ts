import t from 'tap'
import { deferred } from '../../src/lib/async/deferred.js'
import { FakeClock } from '../support/fake-clock.js'
import { MusterError } from '../../src/lib/errors.js'
import { until } from '../support/until.js'
import { sendRequest } from './support/send-request.js'
import { operatorIds as ids, FakeOperator } from './support/fake-operator.js'
import { serve } from './support/serve.js'

t.test('the Raft endpoints list voters, remove a peer and transfer leadership', async t => {
  const { get, port, membership } = await serve(t)
  const operator = (membership.operator = new FakeOperator())
  t.strictSame((await get('/v1/operator/raft/configuration')).json(), {
    Index: 7,
    Servers: [
      { ID: ids[0], Node: 'n1', Address: '127.0.0.1:8300', Leader: true, ProtocolVersion: '3', Voter: true },
      { ID: ids[1], Node: 'n2', Address: '127.0.0.2:8300', Leader: false, ProtocolVersion: '3', Voter: true },
    ],
  })
  const remove = (search: string): ReturnType<typeof sendRequest> =>
    sendRequest(port, `/v1/operator/raft/peer${search}`, { method: 'DELETE' })
  t.match(await remove(''), {
    status: 400,
    body: "Bad request: Must specify either ?id with the server's ID or ?address with IP:port of peer to remove",
  })
  t.match(await remove('?id=x&address=y'), {
    status: 400,
    body: 'Bad request: Must specify only one of ?id or ?address',
  })
  t.match(await remove('?id=x'), { status: 500, body: 'id "x" was not found in the Raft configuration' })
  t.match(await remove('?address=127.0.0.9:8300'), { status: 500, body: 'address "127.0.0.9:8300" was not found' })
  t.matchStrict(await remove(`?id=${ids[1]}`), { status: 200, body: '' })
  t.strictSame((await sendRequest(port, `/v1/operator/raft/transfer-leader?id=${ids[1]}`, { method: 'POST' })).json(), {
    Success: true,
  })
  t.equal((await sendRequest(port, '/v1/operator/raft/transfer-leader', { method: 'POST' })).status, 200)
  t.strictSame(operator.calls, [`remove ${ids[1]}`, `lead ${ids[1]}`, 'lead anyone'])
  t.match(await get('/v1/operator/raft/configuration?stale&consistent'), { status: 400, body: /^Cannot specify/ })
  t.match(await get('/v1/operator/raft/configuration?dc=nowhere'), { status: 500, body: 'No path to datacenter' })
})

t.test('with consul_version 1.21, the Raft configuration is returned even if server health is unavailable', async t => {
  const clock = new FakeClock()
  const { get, membership } = await serve(t, { consulVersion: '1.21' }, { clock })
  const operator = (membership.operator = new FakeOperator())
  const withoutIndexes = { Servers: [{ LastIndex: 0 }, { LastIndex: 0 }] }
  operator.health = () => Promise.reject(new MusterError('STORE_NO_LEADER', 'No cluster leader'))
  t.match((await get('/v1/operator/raft/configuration')).json(), withoutIndexes)
  const requested = deferred()
  operator.health = () => {
    requested.resolve()
    return new Promise(() => undefined)
  }
  const stale = get('/v1/operator/raft/configuration?stale')
  await requested.promise
  await clock.advance(1000)
  t.match((await stale).json(), withoutIndexes)
})

t.test('an autopilot configuration update resets omitted fields to their defaults and honors ?cas', async t => {
  const { get, put, membership } = await serve(t)
  membership.operator = new FakeOperator()
  const path = '/v1/operator/autopilot/configuration'
  const standard = {
    CleanupDeadServers: true,
    LastContactThreshold: '200ms',
    MaxTrailingLogs: 250,
    MinQuorum: 0,
    ServerStabilizationTime: '10s',
    RedundancyZoneTag: '',
    DisableUpgradeMigration: false,
    UpgradeVersionTag: '',
    CreateIndex: 3,
  }
  t.strictSame((await get(path)).json(), { ...standard, ModifyIndex: 7 })
  t.equal((await put(path, { CleanupDeadServers: false, LastContactThreshold: '500ms', MinQuorum: 1 })).body, 'true')
  t.strictSame((await get(path)).json(), {
    ...standard,
    CleanupDeadServers: false,
    LastContactThreshold: '500ms',
    MinQuorum: 1,
    ModifyIndex: 8,
  })
  t.equal((await put(`${path}?cas=7`, {})).body, 'false')
  t.equal((await put(`${path}?cas=8`, { maxtrailinglogs: 7 })).body, 'true')
  const changed = { ...standard, MaxTrailingLogs: 7 }
  t.strictSame((await get(path)).json(), { ...changed, ModifyIndex: 9 })
  t.equal((await put(path, { ...changed, ModifyIndex: 9 })).body, 'true', 'what was read may be sent back')
  for (const [body, reason] of [
    [{ LastContactThreshold: 'soon' }, 'time: invalid duration "soon"'],
    ['{', ''],
    [{ MinQuorum: -1 }, 'MinQuorum must be'],
    [{ MinQuorums: 1 }, 'json: unknown field "MinQuorums"'],
  ] as const) {
    const rejected = await put(path, body)
    t.equal(rejected.status, 400)
    t.match(rejected.body, `Bad request: Error parsing autopilot config: ${reason}`)
  }
  t.equal((await put(`${path}?cas=x`, {})).status, 400)
})

t.test('the autopilot health and state endpoints report the health and role of each server', async t => {
  const { get, membership } = await serve(t)
  const operator = (membership.operator = new FakeOperator())
  const health = await get('/v1/operator/autopilot/health')
  t.equal(health.status, 200)
  t.match(health.json(), {
    Healthy: true,
    FailureTolerance: 0,
    Servers: [
      {
        ID: ids[0],
        Name: 'n1',
        Address: '127.0.0.1:8300',
        SerfStatus: 'alive',
        Version: '1.10.0',
        Leader: true,
        LastContact: '0s',
        LastTerm: 2,
        LastIndex: 9,
        Healthy: true,
        Voter: true,
        StableSince: '2023-11-14T22:13:20.000Z',
      },
      { Name: 'n2', Leader: false, LastContact: '12ms' },
    ],
  })
  operator.healthy = false
  const ill = await get('/v1/operator/autopilot/health')
  t.equal(ill.status, 429)
  t.match(ill.json(), { Healthy: false, Servers: [{ Healthy: true }, { Healthy: false, LastContact: 'never' }] })
  const state = await get('/v1/operator/autopilot/state')
  t.equal(state.status, 200)
  t.match(state.json(), {
    Healthy: false,
    OptimisticFailureTolerance: 0,
    Leader: ids[0],
    Voters: ids,
    Servers: {
      [ids[0] ?? '']: { Status: 'leader', NodeType: 'voter', NodeStatus: 'alive', ReadReplica: false },
      [ids[1] ?? '']: { Status: 'voter' },
    },
  })
})

t.test('without gossip encryption, keyring requests are rejected', async t => {
  const { get, put, port } = await serve(t)
  t.match(await get('/v1/operator/keyring'), { status: 500, body: 'Keyring is empty (encryption not enabled)' })
  t.match(await put('/v1/operator/keyring', { Key: 'x' }), {
    status: 500,
    body: 'Keyring is empty (encryption not enabled)',
  })
  t.match(await sendRequest(port, '/v1/operator/keyring', { method: 'DELETE' }), {
    status: 400,
    body: /^Request decode failed: /,
  })
})

t.test('errors like "No cluster leader" have Consul\'s exact body, and their hint goes to the log', async t => {
  const { get, membership, logs } = await serve(t)
  const operator = (membership.operator = new FakeOperator())
  for (const [code, message] of [
    ['STORE_NO_LEADER', 'No cluster leader'],
    ['CLUSTER_NO_SERVERS', 'No known Consul servers'],
  ] as const) {
    operator.raft = () => Promise.reject(new MusterError(code, message, { hint: 'look after the servers' }))
    const { status, body } = await get('/v1/operator/raft/configuration')
    t.strictSame([status, body], [500, message])
    t.match(logs.root.lines.at(-1), {
      message: 'request rejected',
      fields: { code, hint: 'look after the servers' },
    })
  }
  operator.raft = () => Promise.reject(new MusterError('OTHER', 'It is odd', { hint: 'look here' }))
  t.match(await get('/v1/operator/raft/configuration'), {
    body: 'It is odd',
    headers: { 'x-muster-hint': 'look here' },
  })
})

t.test('an agent without Raft responds to a Raft configuration read with "No known Consul servers"', async t => {
  const { get } = await serve(t)
  t.match(await get('/v1/operator/raft/configuration'), { status: 500, body: 'No known Consul servers' })
})

t.test('/v1/agent/self and /v1/agent/config hide the configured etcd password', async t => {
  const { get, settings } = await serve(t, {})
  const { get: getSecret } = await serve(t, { etcd: { ...settings.etcd, password: 'opensesame' } })
  for (const path of ['/v1/agent/self', '/v1/agent/config']) t.notMatch((await getSecret(path)).body, /opensesame/)
  t.match((await getSecret('/v1/agent/config')).body, /"store.etcd.password":"hidden"/)
  t.match((await get('/v1/agent/config')).body, /"store.etcd.password":""/)
})

t.test('/v1/operator/usage counts the registered nodes, services and instances', async t => {
  const { get, put } = await serve(t)
  const before = (await get('/v1/operator/usage')).json() as {
    Usage: Record<
      string,
      { Nodes: number; Services: number; ServiceInstances: number; BillableServiceInstances: number }
    >
  }
  const { dc1 = { Nodes: 0, Services: 0, ServiceInstances: 0, BillableServiceInstances: 0 } } = before.Usage
  for (const ID of ['a', 'b'])
    await put('/v1/catalog/register', { Node: 'ext', Address: '192.0.2.1', Service: { ID, Service: 'db' } })
  t.match((await get('/v1/operator/usage')).json(), {
    Usage: {
      dc1: {
        Nodes: dc1.Nodes + 1,
        Services: dc1.Services + 1,
        ServiceInstances: dc1.ServiceInstances + 2,
        BillableServiceInstances: dc1.BillableServiceInstances + 2,
      },
    },
    KnownLeader: true,
    ConsistencyLevel: 'leader',
  })
})

t.test('the operator reads and snapshots follow the requested consistency', async t => {
  const { get, membership, catalog } = await serve(t, {}, { lastContact: () => 5000 })
  const operator = (membership.operator = new FakeOperator())
  const barriers = t.capture(catalog, 'barrier', () => Promise.resolve())
  const health = t.capture(operator, 'health', operator.health.bind(operator))
  for (const [path, reads] of [
    ['operator/raft/configuration', t.capture(operator, 'raft', operator.raft.bind(operator))],
    ['operator/autopilot/configuration', t.capture(operator, 'autopilot', operator.autopilot.bind(operator))],
    ['operator/autopilot/health', health],
    ['operator/autopilot/state', health],
    ['snapshot', t.capture(catalog, 'save', catalog.save.bind(catalog))],
  ] as const)
    for (const [search, stale] of [
      ['', false],
      ['stale', true],
      ['max_stale=10s', true],
      ['max_stale=1s', false],
      ['consistent', false],
    ] as const) {
      const target = `/v1/${path}?${search}`
      await get(target)
      t.strictSame(reads.args(), [[{ stale, ...(path === 'snapshot' && { isBackup: true }) }]], target)
      t.equal(JSON.stringify(barriers.args()).includes('"requireQuorum":true'), search === 'consistent', target)
    }
})

t.test('/v1/operator/usage?index blocks until a node or service changes', async t => {
  const { get, put, catalog } = await serve(t)
  await put('/v1/catalog/register', { Node: 'first', Address: '192.0.2.1' })
  const waits = t.capture(catalog, 'wait', catalog.wait.bind(catalog))
  const node = { Node: 'a', Address: '192.0.2.2' }
  for (const [action, body, counts] of [
    ['register', node, { Nodes: 2 }],
    ['register', { ...node, Service: { Service: 'web' } }, { Services: 1 }],
    ['deregister', { Node: 'a', ServiceID: 'web' }, { Services: 0 }],
    ['deregister', { Node: 'a' }, { Nodes: 1 }],
  ] as const) {
    const { headers } = await get('/v1/operator/usage')
    const before = waits.calls.length
    const blocked = get(`/v1/operator/usage?index=${String(headers['x-consul-index'])}`)
    await until('the query blocks', () => waits.calls.length > before)
    await put('/v1/kv/unrelated', JSON.stringify(body))
    await put(`/v1/catalog/${action}`, body)
    t.match((await blocked).json(), { Usage: { dc1: counts } })
  }
})
