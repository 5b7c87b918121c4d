import t, { type Test } from 'tap'
import { createQuery, preparedQueries, register, type ServiceQuery } from '../../../src/catalog/index.js'
import { registerAgeHandler } from '../../../src/cluster/index.js'
import { systemClock } from '../../../src/lib/async/clock.js'
import { createRpcClient, type RpcClient } from '../../../src/cluster/rpc/index.js'
import { unpinned } from '../../../src/cluster/rpc/pinned-address.js'
import { unreachable } from '../../../src/cluster/rpc/unreachable.js'
import { MusterError } from '../../../src/lib/errors.js'
import { queryData } from '../../catalog/queries/samples.js'
import { FakeClock } from '../../support/fake-clock.js'
import { slowClock } from '../../support/scaled-clock.js'
import { testRpcServer } from '../../support/rpc-server.js'
import { newRandom } from '../../support/seeded.js'
import { until } from '../../support/until.js'
import { alive, datacenters, waitForMembers, memberStatuses, type TestDatacenter } from './datacenters.js'

const hang = (): Promise<never> => new Promise(() => undefined)

/**
 * The server `e1` on a fake clock, three servers in `dc2` and one in `dc3`. Both have an instance of `db`. `failures`
 * specifies what happens to the requests from `e1` to an address; `sent` lists those other than pings and handshakes.
 */
async function federation(t: Test) {
  const [dc1, dc2, dc3] = datacenters(t, 'dc1', 'dc2', 'dc3') as [TestDatacenter, TestDatacenter, TestDatacenter]
  const clock = new FakeClock()
  const failures = new Map<string, () => Promise<never>>()
  const sent: string[] = []
  const real = createRpcClient({ clock: slowClock })
  t.teardown(() => {
    real.close()
  })
  const client: RpcClient = {
    proxy: (...args) => real.proxy(...args),
    stream: (...args) => real.stream(...args),
    longPollAddresses: () => real.longPollAddresses(),
    interrupt: () => undefined,
    reconnect: () => undefined,
    timings: real.timings,
    health: address => real.health(address),
    close: () => undefined,
    call: (address, method, ...rest) => {
      if (method === 'wan/query') sent.push(unpinned(address))
      return failures.get(unpinned(address))?.() ?? real.call(address, method, ...rest)
    },
    request: (address, ...rest) => {
      sent.push(unpinned(address))
      return failures.get(unpinned(address))?.() ?? real.request(address, ...rest)
    },
  }
  const e1 = await dc1.start('e1', { clock, client })
  // A failure applies in both directions: a ping from a server, which runs on real time, would make it alive again.
  const start = async (datacenter: TestDatacenter, name: string) => {
    let own = ''
    const call: RpcClient['call'] = (address, ...rest) =>
      unpinned(address) === e1.address && failures.has(own)
        ? Promise.reject(unreachable(address, false, 'timeout'))
        : real.call(address, ...rest)
    const server = await datacenter.start(name, { client: { ...client, call } })
    own = server.address
    return server
  }
  const w1 = await start(dc2, 'w1')
  for (const name of ['w2', 'w3']) await start(dc2, name)
  const s1 = await start(dc3, 's1')
  for (const { catalog } of [w1, s1])
    await catalog.execute(register({ node: 'n', address: '192.0.2.1', service: { name: 'db', port: 5432 } }))
  await waitForMembers(w1, ...alive('w1.dc2', 'w2.dc2', 'w3.dc2'))
  await e1.wan.join([w1.address, s1.address])

  const queries = preparedQueries({
    ...e1,
    datacenter: 'dc1',
    nodeName: 'e1',
    random: newRandom(),
    others: e1.wan.remote,
  })
  return {
    e1,
    clock,
    failures,
    sent,
    dc3: s1.address,
    /** The addresses of the servers of `dc2`, in the order in which `e1` tries them. */
    dc2: e1.wan.servers('dc2').map(({ wanAddress, ports }) => `${wanAddress}:${ports.wan}`),
    /** Creates a query for `db`, and returns a function that resolves to the datacenter of its result. */
    query: async (failover: ServiceQuery['failover']) => {
      await e1.catalog.execute(createQuery(queryData({ name: 'db', service: { service: 'db', failover } })))
      return async () => (await queries.resolve('db', { address: '', subnet: undefined }))?.datacenter
    },
    /** Makes these servers unreachable, and waits until they are listed as failed. */
    fail: async (addresses: readonly string[]) => {
      for (const address of addresses)
        failures.set(address, () => Promise.reject(unreachable(address, false, 'timeout')))
      await until('they are listed as failed', async () => {
        await clock.advance(500)
        return memberStatuses(e1).filter(line => line.endsWith('failed')).length === addresses.length
      })
    },
  }
}

const named = { nearestN: 0, datacenters: ['dc2', 'dc3'] }
const read = { method: 'GET', target: '/v1/x' } as const
const { signal } = new AbortController()

void t.test('no request goes to a datacenter whose servers are listed as failed, until one is back', async t => {
  const { e1, clock, failures, sent, dc2, dc3, query, fail } = await federation(t)
  const run = await query(named)
  await fail(dc2)
  t.equal(await run(), 'dc3')
  t.equal(await e1.wan.route('dc2')?.request(read, signal), undefined)
  t.strictSame(sent, [dc3])
  t.equal(e1.wan.servers('dc2').length, 3, 'views and the keyring can still try them')

  failures.clear()
  await clock.advance(500)
  await waitForMembers(e1, ...alive('e1.dc1', 's1.dc3', 'w1.dc2', 'w2.dc2', 'w3.dc2'))
  t.equal(await run(), 'dc2')
})

void t.test('a failed datacenter does not count toward NearestN in a prepared query failover', async t => {
  const { e1, failures, dc2, dc3, query, fail } = await federation(t)
  const run = await query({ nearestN: 1, datacenters: null })
  t.strictSame(e1.wan.remote.nearest(), ['dc2', 'dc3'])
  // A response to a ping would give dc3 a distance, and so put it first.
  failures.set(dc3, hang)
  await fail(dc2)
  failures.delete(dc3)
  t.equal(await run(), 'dc3')
  t.strictSame(e1.wan.remote.nearest(), ['dc3', 'dc2'])
})

void t.test('a prepared query failover skips three silent servers that are not yet listed as failed', async t => {
  const { clock, failures, sent, dc2, dc3, query } = await federation(t)
  const run = await query(named)
  for (const address of dc2) failures.set(address, hang)
  const result = run()
  await clock.advance(800)
  t.strictSame(sent, [...dc2, dc3])
  t.equal(await result, 'dc3')
})

void t.test('a prepared query failover does not skip a datacenter in which only one server works', async t => {
  const { clock, failures, sent, dc2, query } = await federation(t)
  const run = await query(named)
  const [silent = '', leaderless = ''] = dc2
  failures.set(silent, hang)
  failures.set(leaderless, () => Promise.reject(new MusterError('STORE_NO_LEADER', 'No cluster leader')))
  const result = run()
  await clock.advance(300)
  t.strictSame(sent, dc2)
  t.equal(await result, 'dc2')
})

void t.test(
  'when a server of another datacenter is silent, only non-blocking reads are also sent to a second server',
  async t => {
    const { e1, clock, failures, sent, dc2 } = await federation(t)
    const [silent = '', next] = dc2
    failures.set(silent, hang)
    const route = e1.wan.route('dc2')
    void route?.request({ method: 'PUT', target: '/v1/x' }, signal)
    void route?.request({ method: 'GET', target: '/v1/x?index=7' }, signal)
    const response = route?.request(read, signal)
    await clock.advance(300)
    t.strictSame(sent, [silent, silent, silent, next])
    t.match(await response, { status: 200 })
  },
)

void t.test('a server responds to WAN pings even while its ACL token resolution hangs', async t => {
  const [dc1] = datacenters(t, 'dc1') as [TestDatacenter]
  const server = testRpcServer({ authorizer: { admit: hang, isServer: () => false } })
  const e1 = await dc1.start('e1', { server })
  await server.start()
  t.teardown(() => server.close())
  const self = e1.info()
  t.match(await e1.client.call(`127.0.0.1:${server.ports.lan}`, 'wan/ping', { self }), { self })
})

void t.test('requests and blocking queries move away from a remote server that is cut off from its leader', async t => {
  const [dc1, dc2] = datacenters(t, 'dc1', 'dc2') as [TestDatacenter, TestDatacenter]
  const e1 = await dc1.start('e1', { clock: systemClock })
  const remote = [await dc2.start('w1'), await dc2.start('w2')]
  const state = { cutOff: '', isWaiting: false }
  for (const { rpc, info } of remote) {
    const { name } = info()
    registerAgeHandler(rpc, () => (name === state.cutOff ? 60_000 : 0))
    rpc.serveApi((request, response) => {
      if (request.url?.includes('index=') !== true || state.isWaiting) response.end(name)
      else state.isWaiting = true
    })
  }
  await e1.wan.join(remote.map(({ address }) => address))
  const read = async (target: string) =>
    (await e1.wan.route('dc2')?.request({ method: 'GET', target }, AbortSignal.timeout(60_000)))?.body
  const blocking = read('/v1/kv/a?index=1')
  await until('the query waits', () => state.isWaiting)
  state.cutOff = e1.wan.servers('dc2')[0]?.name ?? ''
  const other = state.cutOff === 'w1' ? 'w2' : 'w1'
  t.equal(await blocking, other)
  t.equal(e1.wan.servers('dc2')[0]?.name, other)
})

void t.test('a rejected failover is a problem until that token succeeds, or for a minute', async t => {
  const { e1, clock, failures, dc3 } = await federation(t)
  const run = (token: string) => e1.wan.remote.remote('dc3', queryData({}).service, 0, token)
  const reject = async (): Promise<void> => {
    failures.set(dc3, () => Promise.reject(new MusterError('ACL_NOT_FOUND', 'ACL not found')))
    await run('new')
    failures.clear()
  }
  await reject()
  await run('other')
  t.match(e1.wan.failovers.problems(), [{ subject: 'dc3', cause: 'rejected the token: ACL not found' }])
  await run('new')
  t.strictSame(e1.wan.failovers.problems(), [])
  await reject()
  await clock.advance(60_000)
  t.strictSame(e1.wan.failovers.problems(), [])
})
