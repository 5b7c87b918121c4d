import t from 'tap'
import { PeerHealth } from '../../src/cluster/rpc/peer-health.js'
import { unreachable } from '../../src/cluster/rpc/unreachable.js'
import { ServerSelector } from '../../src/cluster/server-selector.js'
import { timingsOf } from '../../src/cluster/timings.js'
import { LightSignal } from '../../src/lib/async/light-signal.js'
import { pause } from '../../src/lib/async/pause.js'
import { MusterError } from '../../src/lib/errors.js'
import { FakeClock } from '../support/fake-clock.js'
import { RecordingLog } from '../support/recording-log.js'

type Server = 'current' | 'busy' | 'stale' | 'silent' | 'stopped' | 'no-route'

/** A selector for servers that respond after 10 ms. `checksUntil` returns its checks, each as a server and a time. */
function selecting(servers: Record<string, Server>, members = 3) {
  const clock = new FakeClock()
  const log = new RecordingLog()
  const timings = timingsOf(members)
  const ranked = Object.keys(servers)
  const checks: string[] = []
  const records = new Map<string, PeerHealth>()
  const health = (address: string): PeerHealth => {
    const record = records.get(address) ?? new PeerHealth(clock, () => timings)
    records.set(address, record)
    return record
  }
  const call = async (address: string): Promise<unknown> => {
    const server = servers[address]
    checks.push(`${address}${Math.round(clock.monotonic())}`)
    health(address).recordExpectation()
    await pause(clock, server === 'silent' ? timings.slowMs : 10)
    if (server === 'silent') throw unreachable(address, true, new MusterError('CLUSTER_TIMEOUT', 'timeout'))
    if (server === 'stopped' || server === 'no-route') {
      const error = Object.assign(new Error(server), { code: server === 'stopped' ? 'ECONNREFUSED' : 'EHOSTUNREACH' })
      health(address).recordFailure(error)
      throw unreachable(address, false, error)
    }
    health(address).recordContact()
    health(address).recordLoad(server === 'busy' ? 250 : 0)
    return { age: server === 'stale' ? 2000 : 0 }
  }
  const rpc = { call, health, timings, longPollAddresses: () => [], interrupt: () => undefined }
  const selector = new ServerSelector({ ranked: () => [...ranked], rpc, clock, random: () => 0.5, log })
  const checksUntil = async (at: number): Promise<string> => {
    await clock.advance(at - clock.monotonic())
    return checks.splice(0).join(' ')
  }
  return { selector, clock, log, servers, ranked, checksUntil }
}

void t.test('a selector checks only on demand until it is started, and never after it is closed', async t => {
  const { selector, clock, checksUntil } = selecting({ a: 'current', b: 'current' })
  t.equal(await checksUntil(5000), '')
  selector.failed()
  t.equal(await checksUntil(10_000), 'a5000')
  selector.start()
  t.equal(await checksUntil(12_005), 'a10000 a11000 a12000')
  selector.close()
  selector.start()
  selector.checkNow()
  t.equal(selector.recheck(), undefined)
  t.strictSame([await checksUntil(20_000), clock.pending], ['', 0])
})

void t.test('a failed request brings the next check forward, but never starts a second one', async t => {
  const { selector, checksUntil } = selecting({ a: 'current' })
  selector.start()
  await checksUntil(5)
  selector.failed()
  t.equal(await checksUntil(105), 'a100')
  selector.checkNow()
  selector.failed()
  t.equal(await checksUntil(1200), 'a110 a1110')
})

void t.test('while no server is current, the checks back off, and only a waiting request shortens that', async t => {
  const { selector, checksUntil } = selecting({ a: 'stale' })
  selector.start()
  t.equal(await checksUntil(2000), 'a0 a150 a400 a850 a1700')
  t.strictSame([selector.hasCurrent, selector.isDown], [false, false])
  selector.failed()
  t.equal(await checksUntil(3100), 'a3083')
  t.equal(selector.recheck(['a']), undefined)
  void selector.recheck()
  t.equal(await checksUntil(4500), 'a4083')
})

void t.test('a waiting request resumes after the next check, or when the selector closes', async t => {
  const { selector, clock, checksUntil } = selecting({ a: 'current' })
  const resumedAt = (): Promise<number> | undefined => selector.recheck()?.then(() => clock.monotonic())
  const first = resumedAt()
  await checksUntil(20)
  const second = resumedAt()
  await checksUntil(50)
  selector.close()
  t.strictSame([await first, await second, await checksUntil(5000)], [10, 50, ''])
})

void t.test('when the selected server stops responding, the selector switches to the first current one', async t => {
  const { selector, log, checksUntil } = selecting({ a: 'silent', b: 'stale', c: 'current' })
  selector.start()
  t.equal(await checksUntil(1600), 'a0 b1500 c1510 c1520')
  t.strictSame([selector.addresses(), selector.hasCurrent], [['c', 'a', 'b'], true])
  t.strictSame(
    log.lines.map(({ fields }) => fields),
    [{ from: 'a', to: 'c', reason: 'slow' }],
  )
})

void t.test(
  'a selected server that is removed is replaced by the preferred one, even if it is added again',
  async t => {
    const { selector, ranked, checksUntil } = selecting({ a: 'stale', b: 'current', c: 'current' })
    selector.start()
    await checksUntil(100)
    ranked.splice(0, 3, 'c', 'a')
    t.strictSame(selector.addresses(), ['c', 'a'])
    ranked.unshift('b')
    t.strictSame(selector.addresses(), ['c', 'b', 'a'])
    ranked.length = 0
    t.strictSame([await checksUntil(2000), selector.addresses(), selector.isDown], ['', [], true])
  },
)

for (const preferred of ['busy', 'stale'] as const)
  void t.test(`an agent does not return to a preferred server that is ${preferred}, and tries again later`, async t => {
    const { selector, servers, checksUntil } = selecting({ a: 'stopped', b: 'current' })
    const checksOfPreferred = async (at: number) => (await checksUntil(at)).match(/a\d+/g)
    selector.start()
    await checksUntil(100)
    servers.a = preferred
    t.strictSame([await checksOfPreferred(100_000), selector.addresses()[0]], [['a76010'], 'b'])
    servers.a = 'current'
    t.strictSame([await checksOfPreferred(152_500), selector.addresses()[0]], [['a152010'], 'a'])
  })

void t.test('only a request that has run out of servers makes the selector try the unreachable ones', async t => {
  const { selector, checksUntil } = selecting({ a: 'stopped', b: 'current' })
  selector.start()
  t.equal(await checksUntil(1500), 'a0 b10 b1000')
  void selector.recheck(['b'])
  t.equal(await checksUntil(3000), 'b1500 a1510 b2500')
})

for (const [outage, title, expected] of [
  ['stopped', 'after a restart of all servers, the search ends at the first that is back', 'a11383 b11393'],
  ['no-route', 'after a network outage, the search covers all servers', 'a11383 b11393 c11403'],
] as const)
  void t.test(title, async t => {
    const { selector, servers, checksUntil } = selecting({ a: outage, b: outage, c: outage })
    selector.start()
    await checksUntil(11_000)
    servers.b = 'stale'
    t.equal(await checksUntil(12_000), expected)
    await checksUntil(16_000)
    t.equal(await checksUntil(17_000), 'a16917 b16927 c16937')
  })

void t.test('in a large cluster, a loop that is not urgent resumes some time after the heartbeats', async t => {
  const { selector, servers, clock, checksUntil } = selecting({ a: 'stopped' }, 2500)
  selector.start()
  await checksUntil(100)
  const resumed = [true, false].map(isUrgent =>
    selector.backOff(9, new LightSignal(), { isUrgent }).then(() => clock.monotonic()),
  )
  servers.a = 'current'
  selector.checkNow()
  await checksUntil(60_000)
  t.strictSame(await Promise.all(resumed), [110, 10_110])
})
