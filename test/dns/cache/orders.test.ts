import t from 'tap'
import { AnswerCache } from '../../../src/dns/cache/answer-cache.js'
import { CachedAnswer } from '../../../src/dns/cache/cached-answer.js'
import { Orders } from '../../../src/dns/cache/orders.js'
import { unitsOf, type AnswerSet } from '../../../src/dns/records/records.js'
import fc from '../../support/fast-check.js'
import { newRandom } from '../../support/seeded.js'

const random = newRandom()

const setOf = (count: number, shuffled = true): AnswerSet => ({
  rcode: 0,
  authoritative: true,
  distinct: true,
  shuffled,
  ranked: false,
  oneOf: false,
  isCounted: true,
  limit: 0,
  authority: [],
  additional: [],
  sources: [],
  maxAge: Infinity,
  isDated: false,
  perClient: false,
  units: unitsOf(
    Array.from({ length: count }, (_, i) => ({ type: 'A', name: 'x', ttl: 0, address: Uint8Array.of(0, 0, 0, i) })),
  ),
})

/** An answer whose packets of `size` bytes hold only the record order. By default each clock read adds a second. */
function cachedAnswer(count: number, size = 200, now?: () => number): CachedAnswer {
  let seconds = 0
  const write = (order: readonly number[]): Buffer => Buffer.alloc(size, Buffer.from(order.slice(0, 16)))
  const monotonic = now ?? (() => ++seconds * 1000)
  return new CachedAnswer(setOf(count), 0, write, random, { monotonic, now: monotonic })
}

void t.test('over a full rotation of DNS record orders, each instance appears once in each position', async t => {
  fc.assert(
    fc.property(fc.integer({ min: 1, max: 40 }), fc.integer({ min: 1, max: 3 }), (count, rounds) => {
      const orders = new Orders(count, false, random)
      const positions = Array.from({ length: count }, () => new Map<number, number>())
      for (let turn = 0; turn < count * rounds; turn++) {
        const order = orders.next()
        t.equal(new Set(order).size, count)
        order.forEach((unit, position) => positions[position]?.set(unit, (positions[position]?.get(unit) ?? 0) + 1))
      }
      for (const position of positions) for (let unit = 0; unit < count; unit++) t.equal(position.get(unit), rounds)
    }),
    { numRuns: 30 },
  )
})

void t.test('a DNS answer with a fixed record order is never shuffled', async t => {
  const orders = new Orders(3, true, random)
  t.strictSame(
    [orders.next(), orders.next()],
    [
      [0, 1, 2],
      [0, 1, 2],
    ],
  )
})

void t.test('cached DNS answers list each instance first about equally often', async t => {
  for (const [count, size] of [
    [2, 100],
    [3, 100],
    [7, 200],
    [16, 300],
    [60, 1000],
    [100, 1600],
    [100, 60_000],
  ] as const) {
    const cached = cachedAnswer(count, size)
    const firsts = new Map<number, number>()
    const queries = count * 2000
    for (let i = 0; i < queries; i++) {
      const first = cached.nextPacket()[0] ?? -1
      firsts.set(first, (firsts.get(first) ?? 0) + 1)
    }
    t.equal(firsts.size, count, `all ${count} come first at some time`)
    // 2000 each on average; a packet is reused 16 to 64 times, which widens the spread to about 10%.
    for (const [unit, times] of firsts)
      t.ok(times > 1000 && times < 3000, `${unit} of ${count} (${size} bytes): ${times} times`)
  }
})

void t.test('across 600 cached DNS answers, at least 50 of 60 instances appear in first position', async t => {
  const cached = cachedAnswer(60, 100)
  const firsts = new Set(Array.from({ length: 600 }, () => cached.nextPacket()[0]))
  t.ok(firsts.size >= 50, `${firsts.size} of 60 came first in 600 answers`)
})

void t.test('under load, a cached DNS answer is reshuffled and re-encoded only at a bounded rate', async t => {
  let now = 0
  const cached = cachedAnswer(100, 4000, () => now)
  const packets = new Set<Buffer>()
  const firsts = new Map<number, number>()
  for (let i = 0; i < 100_000; i++) {
    now = i / 40
    const packet = cached.nextPacket()
    packets.add(packet)
    firsts.set(packet[0] ?? -1, (firsts.get(packet[0] ?? -1) ?? 0) + 1)
  }
  t.ok(packets.size <= 33 * 26, `${packets.size} packets in 2.5 s`)
  t.equal(firsts.size, 100, 'each comes first at some time')
  for (const [unit, times] of firsts) t.ok(times > 500 && times < 1700, `${unit} ${times} times`)
})

void t.test('the DNS cache stays bounded under a flood of new names, and retains frequently used entries', async t => {
  const cache = new AnswerCache({ entries: 100, bytes: 1_000_000 })
  const hot = cachedAnswer(3)
  cache.put('hot', hot)
  for (let i = 0; i < 10_000; i++) {
    cache.put(`cold-${i}`, cachedAnswer(1))
    if (i % 50 === 0) t.equal(cache.get('hot'), hot)
    if (cache.size > 200) t.fail(`${cache.size} entries`)
  }
  t.equal(cache.get('cold-0'), undefined)
  cache.clear()
  t.equal(cache.get('hot'), undefined)
})

void t.test('the DNS answer cache is limited by total bytes as well as by entry count', async t => {
  const cache = new AnswerCache({ entries: 1000, bytes: 10_000 })
  for (let i = 0; i < 100; i++) cache.put(`big-${i}`, cachedAnswer(1, 1000))
  t.ok(cache.size <= 20, `${cache.size} answers of 1000 bytes`)
  cache.put('huge', cachedAnswer(1, 20_000))
  t.equal(cache.get('huge'), undefined, 'an answer larger than the cache is not cached')
})
