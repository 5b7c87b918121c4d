import t from 'tap'
import { mergeDenials, DenialTracker, type MissingPermission } from '../../src/policy/index.js'
import { registerDenialHandlers, collectDenials, DenialReporter } from '../../src/cluster/index.js'
import type { RpcHandler, RpcServer } from '../../src/cluster/rpc/index.js'
import { unreachable } from '../../src/cluster/rpc/unreachable.js'
import { pause } from '../../src/lib/async/pause.js'
import { FakeClock } from '../support/fake-clock.js'
import { serverInfo, uuid } from './membership/samples.js'
import { unrestrictedPeer } from '../support/rpc-without-acls.js'

const reads = (name: string): MissingPermission => ({ resource: 'key', access: 'read', name, isPrefix: false })
const newTracker = (clock: FakeClock): DenialTracker =>
  new DenialTracker(
    () => clock.now(),
    () => undefined,
  )

/** A server's denial tracker, and a function that calls its RPCs with a given token. */
function serverAt(clock: FakeClock) {
  const tracker = newTracker(clock)
  const methods = new Map<string, RpcHandler>()
  const server = {
    handle: (method: string, _terms: unknown, handler: RpcHandler) => {
      methods.set(method, handler)
    },
  }
  registerDenialHandlers(server as unknown as RpcServer, tracker, clock)
  const call = async (method: string, body: unknown, { token = '' } = {}): Promise<unknown> => {
    const authorize = () => ({
      ...unrestrictedPeer.authorize(),
      secret: token,
      token: { accessor: `accessor of ${token}` },
    })
    const sent = JSON.parse(JSON.stringify(body)) as unknown
    const aborted = new AbortController().signal
    return methods.get(method)?.(sent, { ...unrestrictedPeer, authorize, address: '192.0.2.1', aborted })
  }
  return { tracker, call }
}

void t.test('ACL denial counts from several agents are merged by token and permission, up to a size limit', t => {
  const denial = (name: string, count: number, last: number) => ({ permission: reads(name), count, last })
  const merged = mergeDenials(
    [
      new Map([['a', [denial('x', 2, 50), denial('y', 1, 10)]]]),
      new Map([
        ['a', [denial('x', 3, 40)]],
        ['b', [denial('x', 1, 30)]],
      ]),
    ],
    () => 60,
  )
  t.strictSame(Object.fromEntries(merged), {
    a: [denial('y', 1, 10), denial('x', 5, 50)],
    b: [denial('x', 1, 30)],
  })
  const flood = (agent: number) =>
    new Map([['a', Array.from({ length: 200 }, (_, i) => denial(`${agent} ${i}`, 1, i))]])
  t.equal(mergeDenials([flood(1), flood(2), flood(3)], () => 60).get('a')?.length, 200)
  t.end()
})

void t.test(
  'a client agent sends its ACL denials to a server, authenticated by the denied token, and retries on failure',
  async t => {
    const clock = new FakeClock()
    const server = serverAt(clock)
    const calls: string[] = []
    let isAway = false
    let slow = 0
    const reports = new DenialReporter({
      clock,
      secretOf: accessor => (accessor === 'forgotten' ? undefined : accessor.replace('accessor of ', '')),
      pool: {
        call: async (method, body, options = {}) => {
          calls.push(options.token ?? 'the agent')
          if (slow > 0) await pause(clock, slow)
          if (isAway) throw unreachable('192.0.2.1:8301', false, new Error('refused'))
          return server.call(method, body, options)
        },
      },
    })
    const own = newTracker(clock)
    own.setListener(reports.add)
    const known = () =>
      server.tracker
        .recent()
        .get('accessor of app')
        ?.map(({ permission, count }) => [permission.name, count])
    own.addWithoutLogging('accessor of app', reads('x'))
    own.addWithoutLogging('accessor of app', reads('x'))
    own.addWithoutLogging('forgotten', reads('x'))
    await clock.advance(100)
    t.strictSame(known(), [['x', 2]])
    t.strictSame(calls, ['app'])
    await clock.advance(60_000)
    t.equal(calls.length, 1, 'nothing new, no report')

    isAway = true
    own.addWithoutLogging('accessor of app', reads('y'))
    await clock.advance(1000)
    t.strictSame(known(), [['x', 2]])
    isAway = false
    own.addWithoutLogging('accessor of app', reads('y'))
    await clock.advance(10_000)
    t.strictSame(known(), [
      ['x', 2],
      ['y', 2],
    ])

    own.addWithoutLogging('accessor of app', reads('z'))
    await clock.advance(99)
    slow = 1000
    await clock.advance(500)
    own.addWithoutLogging('accessor of app', reads('during'))
    await clock.advance(60_000)
    slow = 0
    t.strictSame(known()?.at(-1), ['during', 1], 'a denial during a report is included in the next report')

    const before = calls.length
    for (let i = 0; i < 600; i++) {
      own.addWithoutLogging('accessor of app', reads(`flood ${i}`))
      await clock.advance(1000)
    }
    t.ok(calls.length - before < 40, `${calls.length - before} reports in ten minutes of denials`)
    reports.close()
    await clock.advance(60_000)
    t.equal(clock.pending, 0)
  },
)

void t.test('a server rejects malformed ACL denial reports, and caps huge counts and future times', async t => {
  const clock = new FakeClock()
  const { call, tracker } = serverAt(clock)
  const report = (overrides: object) =>
    call('refusals/report', { refused: [{ ...reads('x'), count: 1, ago: 0, ...overrides }] }, { token: 'evil' })
  for (const wrong of [{ resource: 'toString' }, { access: 'own' }, { name: 7 }, { name: 'x'.repeat(2000) }])
    await t.rejects(report(wrong), { code: 'CLUSTER_MESSAGE', status: 400 })
  for (let i = 0; i < 3; i++) await report({ count: Number.MAX_VALUE, ago: -1e12 })
  t.strictSame(
    [...tracker.recent()],
    [['accessor of evil', [{ permission: reads('x'), count: 3e9, last: clock.now() }]]],
  )
})

void t.test('listing ACL denials merges those of all servers, and names the unresponsive servers', async t => {
  const clock = new FakeClock()
  const here = newTracker(clock)
  const there = serverAt(clock)
  here.addWithoutLogging('app', reads('x'))
  there.tracker.addWithoutLogging('app', reads('x'))
  there.tracker.addWithoutLogging('other', reads('y'))
  const server = (number: number, state: 'alive' | 'failed' | 'left' = 'alive') => {
    const info = serverInfo(`s${number}`, String(number))
    return { info: { ...info, address: `192.0.2.${number}` }, state }
  }
  const calledAddresses: string[] = []
  const collect = (accessor?: string) =>
    collectDenials(
      {
        local: here,
        id: uuid('1'),
        clock,
        servers: () => [server(1), server(2), server(4, 'failed'), server(3), server(5, 'left')],
        rpc: {
          call: (address, method, body) => {
            calledAddresses.push(address)
            return address === '192.0.2.2:8301'
              ? there.call(method, body)
              : Promise.reject(unreachable(address, true, new Error('no answer')))
          },
        },
      },
      accessor,
    )
  const { denials, unresponsive } = await collect()
  t.match(Object.fromEntries(denials), { app: [{ count: 2 }], other: [{ count: 1 }] })
  t.strictSame(unresponsive, ['s3', 's4'])
  t.strictSame(calledAddresses.sort(), ['192.0.2.2:8301', '192.0.2.3:8301'], 'a failed server is not queried')
  t.strictSame([...(await collect('app')).denials.keys()], ['app'])
})
