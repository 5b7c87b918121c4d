import t, { type Test } from 'tap'
import { pauseAfter } from '../../../src/migration/pacing.js'
import { systemClock, type Clock } from '../../../src/lib/async/clock.js'
import { deferred } from '../../../src/lib/async/deferred.js'
import { FakeClock } from '../../support/fake-clock.js'
import { until } from '../../support/until.js'
import { RecentConsul } from '../recent-consul.js'
import { runningCache } from './running-cache.js'

const { signal } = new AbortController()
const fullRead = 'internal/ui/nodes'

/** The catalog has 2 MB. Pauses of up to a second end at once, and longer ones when `time` advances. */
async function open(t: Test) {
  const consul = await RecentConsul.start(t)
  const time = new FakeClock()
  const clock: Clock = {
    now: () => time.now(),
    monotonic: () => time.monotonic(),
    after: (ms, run) => (ms <= 1000 ? systemClock.after(1, run) : time.after(ms, run)),
  }
  consul.setNode({ Node: 'large', Meta: { padding: 'x'.repeat(2e6) } })
  const cache = runningCache(t, { address: consul.address, token: '', caCert: '' }, clock)
  await cache.read(signal)
  const cached = async () => JSON.stringify([...(await cache.read(signal)).nodes].filter(([name]) => name !== 'large'))
  return {
    consul,
    cache,
    time,
    cached,
    has: (text: string) => until(`the cache has ${text}`, async () => (await cached()).includes(text)),
    setCheck: (Status: string, Output = '') => {
      consul.setCheck({ Node: 'old-1', CheckID: 'up', Status, Output })
    },
    isWaiting: (times: number) =>
      until('the cache waits', () => consul.requests.filter(one => one.includes('index=')).length >= times),
  }
}

void t.test('a new status is read at once and alone, and a new output a little later', async t => {
  const { consul, time, has, setCheck, isWaiting } = await open(t)
  for (const status of ['critical', 'warning', 'passing']) {
    setCheck(status)
    await has(status)
  }
  setCheck('passing', 'new output')
  await isWaiting(5)
  t.equal(consul.count(fullRead), 1)
  await time.advance(3000)
  await has('new output')
})

void t.test('a new node is read at once, and the others remain the same objects', async t => {
  const { consul, cache, has } = await open(t)
  const before = await cache.read(signal)
  consul.setNode({ Node: 'added' })
  await has('added')
  t.equal((await cache.read(signal)).nodes.get('old-1'), before.nodes.get('old-1'))
})

void t.test('a slow full read does not overwrite a node that was read after it', async t => {
  const { consul, cache, cached, has, setCheck } = await open(t)
  const slow = deferred()
  consul.beforeResponse = request => (request === fullRead ? slow.promise : undefined)
  consul.setNode({ Node: 'added' })
  await until('the full read has started', () => consul.count(fullRead) === 2)
  setCheck('passing', 'newer')
  await cache.refresh(['old-1'], signal)
  consul.beforeResponse = () => deferred().promise
  slow.resolve()
  await has('added')
  t.match(await cached(), 'newer')
})

void t.test('a slow read of a node does not bring it back after a later full read', async t => {
  const { consul, cache, cached, has } = await open(t)
  consul.setNode({ Node: 'added' })
  await has('added')
  const slow = deferred()
  consul.beforeResponse = request => (request.endsWith('/added') ? slow.promise : undefined)
  const refreshed = cache.refresh(['added'], signal)
  await until('the read has started', () => consul.count('internal/ui/node/added') === 1)
  consul.deleteNode('added')
  await cache.refreshAll(signal)
  slow.resolve()
  await refreshed
  t.notMatch(await cached(), 'added')
})

void t.test('a Consul that hangs is a lag, and gets no further requests', async t => {
  const { consul, cache, time, isWaiting } = await open(t)
  await isWaiting(1)
  const hang = deferred()
  consul.beforeResponse = () => hang.promise
  await time.advance(5000)
  await until('the ping has arrived', () => consul.count('status/leader') === 1)
  await time.advance(20_000)
  t.equal(cache.lagSeconds, 20)
  hang.resolve()
  await until('the lag is gone', () => cache.lagSeconds === 0)
  t.equal(consul.requests.length, 3)
})

void t.test('the outdated catalog of a server without a leader is not used', async t => {
  const { consul, cache, time, isWaiting } = await open(t)
  await isWaiting(1)
  consul.hasLeader = false
  await until('full reads fail', async () => {
    await time.advance(1000)
    return consul.count(fullRead) > 2
  })
  await t.rejects(cache.read(signal), /has no leader/)
  t.ok(cache.lagSeconds >= 2)
})

void t.test('statuses also arrive if Consul blocks the health endpoints', async t => {
  const { consul, cache, setCheck } = await open(t)
  consul.beforeResponse = request => (request.startsWith('health') ? 403 : undefined)
  const before = await cache.read(signal)
  setCheck('critical')
  t.match((await cache.read(signal, before)).nodes.get('old-1'), { Checks: [{ Status: 'critical' }] })
})

void t.test('the pause after a round is at most a second', async t => {
  t.strictSame([0, 600, 131_000].map(pauseAfter), [250, 600, 1000])
})
