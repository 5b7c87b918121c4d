import t from 'tap'
import { registerAgeHandler, upstreamRoute } from '../../src/cluster/index.js'
import type { RpcClient, RpcServer } from '../../src/cluster/rpc/index.js'
import { unreachable } from '../../src/cluster/rpc/unreachable.js'
import { timingsOf } from '../../src/cluster/timings.js'
import { FakeClock } from '../support/fake-clock.js'
import { MemoryNetwork } from '../support/memory-rpc.js'
import { testSelector } from '../support/selector.js'

type State = 'current' | 'busy' | 'stale' | 'silent' | 'stopped' | 'older'

/** Starts a selector for the servers `a`, `b` and `c`, with long polls waiting at some. */
function selecting(initial: readonly State[], waiting = 'a', members = 3) {
  const clock = new FakeClock()
  const network = new MemoryNetwork(clock)
  const { client } = network.open('client:1')
  const interrupted = new Map<string, boolean>()
  const checks = { count: 0 }
  let ends: { close(): void }[] = []
  let busy: readonly string[] = []
  const set = (states: readonly State[]): void => {
    for (const end of ends) end.close()
    network.heal()
    busy = ['a:1', 'b:1', 'c:1'].filter((_, at) => states[at] === 'busy')
    ends = states.flatMap((state, at) => {
      const host = 'abc'.charAt(at)
      if (state === 'stopped') return []
      const end = network.open(`${host}:1`)
      if (state !== 'older') registerAgeHandler(end.server as RpcServer, () => (state === 'stale' ? 2000 : 0))
      if (state === 'silent') network.cut('client', host)
      return end
    })
  }
  const rpc: Parameters<typeof testSelector>[0] = {
    ...client,
    timings: (client.timings = timingsOf(members)),
    call: async (to, ...rest) => {
      checks.count++
      const response = await client.call(to, ...rest)
      client.health(to).recordLoad(busy.includes(to) ? 250 : 0)
      return response
    },
    longPollAddresses: () => Array.from(waiting, host => `${host}:1`),
    interrupt: (address, all) => interrupted.set(address.charAt(0), all),
  }
  set(initial)
  const selector = testSelector(rpc, () => ['a:1', 'b:1', 'c:1'], clock)
  selector.start()
  const order = (): string =>
    selector
      .addresses()
      .map(address => address.charAt(0))
      .join('')
  return { clock, selector, interrupted, checks, set, order, health: (address: string) => client.health(address) }
}

const cases: readonly [states: readonly State[], waiting: string, order: string, moved: string][] = [
  [['current', 'stale', 'silent'], 'a', 'abc', ''],
  [['busy', 'current', 'current'], 'a', 'abc', ''],
  [['stale', 'current', 'current'], 'a', 'bca', 'a'],
  [['silent', 'silent', 'current'], 'a', 'cab', 'ab'],
  [['stale', 'older', 'older'], 'a', 'bca', 'a'],
  [['stopped', 'busy', 'current'], 'a', 'bc', 'a'],
  [['current', 'stale', 'current'], 'ab', 'acb', 'b'],
  [['stale', 'stale', 'silent'], 'a', 'abc', ''],
  [['silent', 'silent', 'silent'], 'a', 'abc', ''],
  [['stopped', 'stopped', 'stopped'], 'a', '', ''],
]
for (const [states, waiting, expected, moved] of cases)
  void t.test(`if its servers are ${states.join(', ')}, an agent tries them in the order "${expected}"`, async t => {
    const { clock, selector, interrupted, set, order } = selecting(states, waiting)
    await clock.advance(4000)
    t.strictSame([order(), [...interrupted.keys()].sort().join('')], [expected, moved])
    t.equal(
      selector.isDown,
      states.every(state => state === 'silent' || state === 'stopped'),
    )
    set(['current', 'current', 'current'])
    await clock.advance(5000)
    t.strictSame([selector.isDown, selector.hasCurrent], [false, true])
    await clock.advance(120_000)
    t.equal(order().charAt(0), 'a', 'it returns to its preferred server')
  })

void t.test('an agent moves to a busy server only if its own has still not responded a while later', async t => {
  const { clock, order, set } = selecting(['silent', 'busy', 'busy'])
  await clock.advance(2500)
  t.equal(order().charAt(0), 'a')
  set(['busy', 'busy', 'busy'])
  await clock.advance(10_000)
  t.equal(order().charAt(0), 'a')
  set(['silent', 'busy', 'busy'])
  await clock.advance(7000)
  t.equal(order().charAt(0), 'b')
})

void t.test('in a large cluster, an agent waits for a starting server before it connects to the others', async t => {
  const { clock, selector, set, order } = selecting(['stopped', 'stopped', 'stopped'], 'a', 2500)
  await clock.advance(1000)
  set(['stale', 'current', 'current'])
  while (order() === '') await clock.advance(100)
  await clock.advance(timingsOf(2500).recoveryWaitMs - 200)
  t.equal(order(), 'a')
  await clock.advance(timingsOf(2500).maxBackoffMs)
  t.equal(order(), 'ba')
  t.strictSame(selector.addresses(true), ['b:1'], 'a request that can wait uses only the selected server')
})

void t.test('in a large cluster, an agent does not wait for a server that fails on its own', async t => {
  const { clock, order } = selecting(['silent', 'current', 'current'], 'a', 2500)
  await clock.advance(timingsOf(2500).slowMs + 100)
  t.equal(order().charAt(0), 'b')
})

void t.test('a request that has failed on the selected server finds those that have restarted meanwhile', async t => {
  const { clock, selector, set, order } = selecting(['stopped', 'stopped', 'current'], '')
  await clock.advance(1000)
  set(['current', 'current', 'current'])
  await clock.advance(10_000)
  t.equal(order(), 'c')
  const [seen] = await Promise.all([selector.recheck(['c:1'])?.then(order), clock.advance(500)])
  t.equal(seen, 'ca')
})

for (const members of [3, 2500])
  void t.test(`among ${members} members, an agent leaves a server that redirects it at once`, async t => {
    const { clock, selector, order, health } = selecting(['current', 'current', 'current'], 'a', members)
    await clock.advance(1000)
    health('a:1').recordDisconnect()
    health('a:1').recordRedirect()
    selector.failed()
    t.equal(order(), 'bca')
    await clock.advance(timingsOf(members).failoverMs + 1000)
    t.equal(order(), 'bac')
  })

void t.test('an agent leaves a frozen server for one without a quorum, but not at once', async t => {
  const { clock, selector, interrupted, order } = selecting(['silent', 'stale', 'silent'])
  await clock.advance(3900)
  t.equal(order(), 'abc')
  await clock.advance(4000)
  t.strictSame([order(), [...interrupted.keys()], selector.hasCurrent], ['bac', ['a'], false])
})

void t.test('the writes that wait on a silent server fail later than its reads move', async t => {
  const { clock, interrupted } = selecting(['silent', 'current', 'current'])
  await clock.advance(2000)
  t.equal(interrupted.get('a'), false)
  await clock.advance(3000)
  t.equal(interrupted.get('a'), true)
})

for (const [members, idle, loaded] of [
  [3, 43, 60],
  [2500, 7, 10],
] as const)
  void t.test(
    `among ${members} members, requests cannot make an agent check stopped servers much more often`,
    async t => {
      const { clock, selector, checks } = selecting(['stopped', 'stopped', 'stopped'], '', members)
      const rounds = async (step: () => unknown): Promise<number> => {
        checks.count = 0
        for (let ms = 0; ms < 60_000; ms += 50) {
          step()
          await clock.advance(50)
        }
        return checks.count / 3
      }
      await clock.advance(30_000)
      t.ok(Math.abs((await rounds(() => undefined)) - idle) <= 1, `${checks.count} checks`)
      t.ok(Math.abs((await rounds(() => selector.recheck())) - loaded) <= 1, `${checks.count} checks`)
    },
  )

void t.test('while no server responds, only an urgent loop retries, and all resume when one is current', async t => {
  const { clock, selector, set } = selecting(['stopped', 'stopped', 'stopped'])
  const resumed: string[] = []
  await clock.advance(1000)
  const { signal } = new AbortController()
  void selector.backOff(1, signal).then(() => resumed.push('stream'))
  void selector.backOff(1, signal, { isUrgent: true }).then(() => resumed.push('heartbeat'))
  await clock.advance(60_000)
  t.strictSame(resumed, ['heartbeat'])
  set(['stopped', 'current', 'stopped'])
  await clock.advance(1500)
  t.strictSame(resumed, ['heartbeat', 'stream'])
})

void t.test(
  'a forwarded query tries a server again if it broke off while blocking, but not if it failed to connect',
  async t => {
    for (const [wait, isDown, expected] of [
      [60_000, true, 'a b a b a'],
      [3000, true, 'a b'],
      [3000, false, `${'a b '.repeat(18)}a`],
      [10, false, 'a b'],
    ] as const) {
      const clock = new FakeClock()
      const tried: string[] = []
      const request = async (address: string): Promise<never> => {
        tried.push(address)
        await clock.advance(wait)
        throw unreachable(address, true, new Error('closed'))
      }
      const route = upstreamRoute({ request } as unknown as RpcClient, { addresses: () => ['a', 'b'], isDown }, clock)
      await route.request({ method: 'GET', target: '/v1/kv/a?index=1' }, new AbortController().signal)
      t.equal(tried.join(' '), expected)
    }
  },
)

for (const [states, contacted, selected] of [
  [['stale', 'stale', 'current'], 'a', 'c'],
  [['stopped', 'stale', 'current'], 'b', 'c'],
  [['silent', 'current', 'current'], '', 'b'],
] as const)
  void t.test(`if all servers restart and are ${states.join(', ')}, an agent first connects to only one`, async t => {
    const { clock, set, order, health } = selecting(['stopped', 'stopped', 'stopped'])
    await clock.advance(60_000)
    set(states)
    await clock.advance(4900)
    t.equal(['a', 'b', 'c'].filter(host => health(`${host}:1`).isInContact).join(''), contacted)
    t.equal(order(), contacted === 'a' ? 'a' : '', 'requests use only the selected server')
    await clock.advance(10_000)
    t.equal(order().charAt(0), selected)
  })

void t.test('after a restart of all servers, an agent does not wait if the first to respond is current', async t => {
  const { clock, set, order } = selecting(['stopped', 'stopped', 'stopped'])
  await clock.advance(60_000)
  set(['stopped', 'current', 'current'])
  await clock.advance(timingsOf(3).maxBackoffMs + 100)
  t.equal(order(), 'b')
})
