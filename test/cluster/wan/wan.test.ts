import { randomUUID } from 'node:crypto'
import http from 'node:http'
import type { AddressInfo } from 'node:net'
import t, { type Test } from 'tap'
import { seconds } from '../../../src/lib/time/duration.js'
import { initializeAcls } from '../../../src/acl/store/index.js'
import { register, type ServiceQuery } from '../../../src/catalog/index.js'
import { FakeClock } from '../../support/fake-clock.js'
import { until } from '../../support/until.js'
import {
  alive,
  datacenters,
  waitForMembers,
  memberStatuses,
  type TestDatacenter,
  type TestServer,
} from './datacenters.js'

void t.test('a WAN join makes all servers of all datacenters known to each other, also after a restart', async t => {
  const [east, west, south] = datacenters(t, 'east', 'west', 'south') as [
    TestDatacenter,
    TestDatacenter,
    TestDatacenter,
  ]
  const e1 = await east.start('e1')
  const e2 = await east.start('e2')
  const w1 = await west.start('w1')
  const w2 = await west.start('w2')
  const s1 = await south.start('s1')
  await waitForMembers(e1, ...alive('e1.east', 'e2.east'))
  t.strictSame(e1.wan.datacenters(), ['east'])

  t.equal(await w1.wan.join([e1.address]), 1)
  for (const server of [e1, e2, w1, w2])
    await waitForMembers(server, ...alive('e1.east', 'e2.east', 'w1.west', 'w2.west'))
  t.equal(await s1.wan.join([w2.address]), 1, 'a third, through the second')
  for (const server of [e1, e2, w1, w2, s1])
    await waitForMembers(server, ...alive('e1.east', 'e2.east', 's1.south', 'w1.west', 'w2.west'))
  t.strictSame([...e2.wan.datacenters()].sort(), ['east', 'south', 'west'])
  t.equal(e2.wan.datacenters()[0], 'east', 'the local datacenter is first')
  const member = e1.wan.members().find(({ name }) => name === 'w1.west')
  t.match(member, {
    address: '127.0.12.1',
    port: w1.rpc.ports.wan,
    tags: { role: 'consul', dc: 'west', id: w1.info().id },
  })

  await until(
    'the WAN servers are persisted in the catalogs of both east and south',
    () => e1.catalog.wanServers.all().length === 3 && s1.catalog.wanServers.all().length === 4,
  )
  await e2.crash()
  east.servers.splice(east.servers.indexOf(e2), 1)
  const again = await east.start('e2', { id: e2.info().id })
  await waitForMembers(again, ...alive('e1.east', 'e2.east', 's1.south', 'w1.west', 'w2.west'))
  await until(
    'the other servers know the new port of e2',
    () => w1.wan.members().find(({ name }) => name === 'e2.east')?.port === again.rpc.ports.wan,
  )
})

void t.test('a WAN join fails for a duplicate datacenter name, a bad address or a disabled WAN port', async t => {
  const [east, twin] = datacenters(t, 'east', 'East') as [TestDatacenter, TestDatacenter]
  const e1 = await east.start('e1')
  const stranger = await twin.start('e9')
  await t.rejects(stranger.wan.join([e1.address]), {
    code: 'CLUSTER_JOIN_FAILED',
    message: /belongs to a different datacenter that is also named 'East'/,
    hint: /two datacenters need two names/,
  })
  t.strictSame(memberStatuses(e1), alive('e1.east'))
  t.equal(await e1.wan.join([e1.address]), 1, 'itself')
  t.equal(await e1.wan.join([e1.address.replace(/:\d+$/, '')]), 1, 'the port defaults to its own WAN port')
  t.equal(await e1.wan.join([e1.address, '127.0.11.1:1']), 1, 'one of two')
  await t.rejects(e1.wan.join(['127.0.11.1:1', 'a b']), {
    message: /Failed to join 127\.0\.11\.1:1: .*ECONNREFUSED; Failed to join a b: not a valid host/,
  })
  await t.rejects(e1.wan.join(['nowhere:8302']), { message: /Failed to join nowhere:8302/ })
  const off = await east.start('e3', { self: () => ({ ...e1.info(), ports: { raft: 8300, lan: 1, wan: 0 } }) })
  t.strictSame(off.wan.members(), [])
  await t.rejects(off.wan.join([e1.address]), { message: /the WAN port of this server is off/ })
})

void t.test('retry_join_wan resolves host names, and joins a datacenter once it is up', async t => {
  const [east, west] = datacenters(t, 'east', 'west') as [TestDatacenter, TestDatacenter]
  const e1 = await east.start('e1')
  const port = e1.rpc.ports.wan
  await e1.crash()
  east.servers.length = 0
  const w1 = await west.start('w1', {
    retryJoin: [`servers.example:${port}`],
    resolve: host => Promise.resolve(host === 'servers.example' ? ['127.0.11.1'] : []),
  })
  await until('a join has failed', () => w1.log.messages('warn').includes('failed to join other datacenters'))
  await east.start('e1', { port })
  await waitForMembers(w1, ...alive('e1.east', 'w1.west'))

  let gaveUp: Error | undefined
  const given = await west.start('w2', {
    retryJoin: ['127.0.11.1:1'],
    retryMax: 2,
    retryInterval: seconds(1),
    onJoinExhausted: error => {
      gaveUp = error
    },
  })
  await until('the join attempts are exhausted', () =>
    given.log.messages('error').includes('giving up on retry_join_wan: no address responded'),
  )
  t.match(gaveUp, { code: 'CLUSTER_JOIN_EXHAUSTED', hint: /none of 127\.0\.11\.1:1 answered in 2 attempts/ })
})

/** An HTTP server that forwards its requests along the given route. */
async function gateway(t: Test, server: TestServer, datacenter: string): Promise<(method?: string) => Promise<string>> {
  const front = http.createServer((request, response) => {
    const route = server.wan.route(datacenter)
    const failed = (why: unknown): void => {
      response.writeHead(500).end(String(why))
    }
    if (route === undefined) failed('not known')
    else
      void route.proxy(request, response).then(done => {
        if (!done) failed('nobody there')
      }, failed)
  })
  await new Promise<void>(resolve => {
    front.listen(0, '127.0.0.1', resolve)
  })
  t.teardown(() => {
    front.closeAllConnections()
    front.close()
  })
  const { port } = front.address() as AddressInfo
  return async (method = 'GET') =>
    (
      await fetch(`http://127.0.0.1:${port}/v1/x?dc=${datacenter}`, { method, ...(method === 'PUT' && { body: 'v' }) })
    ).text()
}

void t.test('requests to another datacenter are routed to one of its live servers', async t => {
  const [east, west] = datacenters(t, 'east', 'west') as [TestDatacenter, TestDatacenter]
  const e1 = await east.start('e1')
  const w1 = await west.start('w1')
  const w2 = await west.start('w2')
  const sendRequest = await gateway(t, e1, 'WEST')
  t.equal(await sendRequest(), 'not known')
  await e1.wan.join([w1.address])
  await waitForMembers(e1, ...alive('e1.east', 'w1.west', 'w2.west'))
  const first = await sendRequest()
  t.match(first, /^w[12] GET \/v1\/x\?dc=WEST$/)
  t.equal(await sendRequest(), first, 'the same server is reused')
  t.match(await sendRequest('PUT'), /^w[12] PUT/)
  const get = (): Promise<unknown> =>
    Promise.resolve(e1.wan.route('west')?.request({ method: 'GET', target: '/v1/y' }, AbortSignal.timeout(5000)))
  t.match(await get(), { status: 200, index: '7', body: /^w[12] GET \/v1\/y$/ })

  const [used, other] = first.startsWith('w1') ? [w1, w2] : [w2, w1]
  await used.crash()
  for (const method of ['PUT', 'GET', 'PUT', 'GET'])
    t.match(
      await sendRequest(method),
      new RegExp(`^${other.info().name} ${method}`),
      'requests succeed after the loss of a server',
    )
  await until('the server has failed', () => memberStatuses(e1).includes(`${used.info().name}.west failed`))
  t.match(await get(), { body: new RegExp(`^${other.info().name}`) })

  await other.crash()
  t.equal(await sendRequest(), 'nobody there')
  t.equal(await sendRequest('PUT'), 'nobody there')
  t.equal(await get(), undefined)
  t.strictSame(e1.wan.datacenters(), ['east', 'west'], 'it is still known')
  t.equal(e1.wan.route('north'), undefined)
  await until('both have failed', () => memberStatuses(e1).join() === 'e1.east alive,w1.west failed,w2.west failed')

  const back = await west.start(used.info().name, { id: used.info().id, port: Number(used.address.split(':')[1]) })
  west.servers.splice(0, 2)
  await until('one server is back', () => memberStatuses(e1).includes(`${back.info().name}.west alive`))
  t.match(await sendRequest(), new RegExp(`^${back.info().name} GET`))
})

void t.test('a WAN server that leaves or is force-left is removed from the members and the catalog', async t => {
  const [east, west] = datacenters(t, 'east', 'west') as [TestDatacenter, TestDatacenter]
  const e1 = await east.start('e1', { reconnectTimeout: seconds(60) })
  const e2 = await east.start('e2', { reconnectTimeout: seconds(60) })
  // w2 has no running timers, so its leave cannot overtake a list of servers that it has sent.
  const w1 = await west.start('w1')
  const w2 = await west.start('w2', { clock: new FakeClock() })
  const w3 = await west.start('w3')
  await w1.wan.join([e1.address])
  await w2.wan.join([e1.address, e2.address])
  for (const server of [e1, e2])
    await waitForMembers(server, ...alive('e1.east', 'e2.east', 'w1.west', 'w2.west', 'w3.west'))
  await until('all are persisted', () => e1.catalog.wanServers.all().length === 3)

  await w2.leave()
  for (const server of [e1, e2]) await until('w2 has left', () => memberStatuses(server).includes('w2.west left'))
  await until('the record of w2 is deleted', () => e1.catalog.wanServers.all().length === 2)
  for (const server of [e1, e2])
    await until('w2 is no longer listed', () => !memberStatuses(server).some(line => line.startsWith('w2')))

  t.equal(await e1.wan.forceLeave('w3.west', false), true, 'of a live server')
  t.ok(memberStatuses(e1).includes('w3.west alive'))
  t.equal(await e1.wan.forceLeave('w9.west', false), false)
  west.servers.splice(west.servers.indexOf(w3), 1)
  await w3.crash()
  await until('w3 has failed', () => memberStatuses(e1).includes('w3.west failed'))
  t.equal(await e1.wan.forceLeave('W3.west', true), true)
  t.notOk(memberStatuses(e1).some(line => line.startsWith('w3')))
  await until('the record of w3 is deleted', () => e1.catalog.wanServers.all().length === 1)
  await until('e2 no longer lists w3', () => !memberStatuses(e2).some(line => line.startsWith('w3')))
  t.ok(memberStatuses(e2).includes('w1.west alive'))
})

void t.test('a WAN server that resumes after a leave is a member again', async t => {
  const [east, west] = datacenters(t, 'east', 'west') as [TestDatacenter, TestDatacenter]
  const e1 = await east.start('e1')
  const w1 = await west.start('w1')
  await w1.wan.join([e1.address])
  await w1.wan.leave()
  await waitForMembers(e1, 'e1.east alive', 'w1.west left')
  w1.wan.resume()
  for (const server of [e1, w1]) await waitForMembers(server, ...alive('e1.east', 'w1.west'))
  await (await east.start('e2')).wan.join([w1.address])
  await until('w1 persists the new server', () => w1.catalog.wanServers.all().length === 2)
  t.strictSame(w1.wan.datacenters(), ['west', 'east'])
})

void t.test('a ping that arrives after the leave of its sender does not make that server a member again', async t => {
  const [east, west] = datacenters(t, 'east', 'west') as [TestDatacenter, TestDatacenter]
  const e1 = await east.start('e1')
  const w1 = await west.start('w1', { clock: new FakeClock() })
  await w1.wan.join([e1.address])
  const self = w1.info()
  await w1.leave()
  await e1.client.call(e1.address, 'wan/ping', { self })
  t.strictSame(memberStatuses(e1), ['e1.east alive', 'w1.west left'])
  await west.start('w1', { id: self.id, port: self.ports.wan })
  await e1.client.call(e1.address, 'wan/ping', { self })
  await waitForMembers(e1, ...alive('e1.east', 'w1.west'))
})

void t.test('the catalog record of a live WAN server is written again if it expires', async t => {
  const [east, west] = datacenters(t, 'east', 'west') as [TestDatacenter, TestDatacenter]
  const e1 = await east.start('e1')
  const w1 = await west.start('w1')
  await e1.wan.join([w1.address])
  await until('the record is written', () => e1.catalog.wanServers.all().length === 1)
  await east.store.commit({ when: [], then: [{ kind: 'delete', key: `wan/west/${w1.info().id}` }] })
  t.strictSame(e1.catalog.wanServers.all(), [])
  await until('the record is written again', () => e1.catalog.wanServers.all().length === 1)
  t.strictSame(memberStatuses(e1), alive('e1.east', 'w1.west'))
})

const plain: ServiceQuery = {
  service: 'db',
  failover: { nearestN: 1, datacenters: null },
  onlyPassing: true,
  ignoreCheckIds: null,
  near: '',
  tags: null,
  nodeMeta: null,
  serviceMeta: null,
  connect: false,
}

void t.test("a prepared query sent to another datacenter returns that datacenter's passing instances", async t => {
  const [east, west] = datacenters(t, 'east', 'west') as [TestDatacenter, TestDatacenter]
  const e1 = await east.start('e1')
  const w1 = await west.start('w1')
  await e1.wan.join([w1.address])
  await waitForMembers(e1, ...alive('e1.east', 'w1.west'))
  for (const [node, status] of [
    ['a', 'passing'],
    ['b', 'warning'],
    ['c', 'passing'],
  ] as const) {
    await w1.catalog.execute(
      register({
        node,
        address: '192.0.2.1',
        service: { name: 'db', port: 5432, tags: ['x'] },
        checks: [{ node, name: 'up', status }],
      }),
    )
  }
  t.strictSame(e1.wan.remote.nearest(), ['west'])
  const found = await e1.wan.remote.remote('west', plain, 0, '')
  t.strictSame(found?.map(({ node }) => node.node).sort(), ['a', 'c'], 'only passing instances')
  const sent = w1.catalog.health.instances('db').find(({ node }) => node.node === 'a')
  t.strictSame(
    found?.find(({ node }) => node.node === 'a'),
    sent,
    'the instance arrives complete',
  )
  t.equal((await e1.wan.remote.remote('west', plain, 1, ''))?.length, 1)
  t.strictSame(await e1.wan.remote.remote('west', { ...plain, service: 'none' }, 0, ''), [])
  t.equal(await e1.wan.remote.remote('north', plain, 0, ''), undefined)
  await w1.crash()
  t.equal(await e1.wan.remote.remote('west', plain, 0, ''), undefined)
})

void t.test('WAN-joined servers measure network coordinates and list them by datacenter', async t => {
  const [east, west] = datacenters(t, 'east', 'west') as [TestDatacenter, TestDatacenter]
  const e1 = await east.start('e1')
  const e2 = await east.start('e2')
  const w1 = await west.start('w1')
  t.match(e1.wan.coordinates()[0], { datacenter: 'east', servers: [{ node: 'e1', coordinate: { error: 1.5 } }] })
  await e1.wan.join([w1.address])
  const coordinates = await until('all coordinates are known and some are measured', () => {
    const all = e2.wan.coordinates()
    return all.flatMap(({ servers }) => servers).filter(({ coordinate }) => coordinate.error < 1.4).length === 3 && all
  })
  t.strictSame(
    coordinates.map(({ datacenter, servers }) => [datacenter, servers.map(({ node }) => node)]),
    [
      ['east', ['e1', 'e2']],
      ['west', ['w1']],
    ],
  )
})

void t.test('malformed WAN RPCs are rejected and change nothing', async t => {
  const [east] = datacenters(t, 'east') as [TestDatacenter]
  const e1 = await east.start('e1')
  const { self, good } = { self: e1.info(), good: { ...e1.info(), id: 'other', name: 'x', datacenter: 'west' } }
  for (const method of ['wan/hello', 'wan/ping', 'wan/leave']) {
    for (const body of [
      undefined,
      null,
      1,
      [],
      {},
      { self: 'x' },
      { self: { ...self, id: 1 } },
      { self: { ...self, name: 'n'.repeat(513) } },
    ]) {
      await t.rejects(
        e1.client.call(e1.address, method, body),
        { code: 'CLUSTER_MESSAGE' },
        `${method} ${JSON.stringify(body)?.slice(0, 40)}`,
      )
    }
  }
  await t.rejects(e1.client.call(e1.address, 'wan/hello', { self: good, servers: [{ id: 'x' }] }), {
    code: 'CLUSTER_MESSAGE',
  })
  t.strictSame(memberStatuses(e1), alive('e1.east'))
  const many = Array.from({ length: 1500 }, (_, i) => ({
    ...good,
    id: `id${i}`,
    name: `n${i}`,
    wanAddress: '127.0.77.1',
  }))
  await e1.client.call(e1.address, 'wan/hello', { self: good, servers: many })
  t.ok(e1.wan.members().length <= 1025, 'the number of WAN members is capped')
})

void t.test(
  'with ACLs, a server with an unknown token can WAN-join, but the joined server does not add it as a member',
  async t => {
    const [east, west, south] = datacenters(t, 'east', 'west', 'south') as [
      TestDatacenter,
      TestDatacenter,
      TestDatacenter,
    ]
    const secret = randomUUID()
    const e1 = await east.start('e1', { rules: true })
    await e1.catalog.execute(initializeAcls({ now: 0, initial: { accessor: randomUUID(), secret } }))
    const w1 = await west.start('w1', { token: () => secret })
    const s1 = await south.start('s1', { token: () => 'unknown' })
    t.equal(await w1.wan.join([e1.address]), 1)
    for (const server of [e1, w1]) await waitForMembers(server, ...alive('e1.east', 'w1.west'))
    t.equal(await s1.wan.join([e1.address]), 1)
    await waitForMembers(s1, ...alive('e1.east', 's1.south'))
    t.equal(await s1.wan.join([e1.address]), 1, 'again')
    t.strictSame(memberStatuses(e1), alive('e1.east', 'w1.west'), 'the untrusted server is not added')
    t.strictSame(
      e1.log.lines.filter(({ level }) => level === 'warn').map(({ fields }) => fields.server),
      ['s1.south'],
      'the untrusted server is logged once',
    )
    await s1.leave()
    await w1.leave()
    await waitForMembers(e1, 'e1.east alive', 'w1.west left')
  },
)
