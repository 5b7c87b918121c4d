import t from 'tap'
import { FloodDetector } from '../../../src/http/limits/flood-detector.js'
import { FakeClock } from '../../support/fake-clock.js'

function detecting() {
  const clock = new FakeClock()
  const state = { isSaturated: false, hasBacklog: true, dnsQueries: 0 }
  const detector = new FloodDetector({
    clock,
    isSaturated: () => state.isSaturated,
    dnsQueries: () => state.dnsQueries,
  })
  /** Sends requests at these rates, `dns` to the DNS server. Returns the callers that the last second throttles. */
  const run = (seconds: number, { dns = 0, ...rates }: Readonly<Record<string, number>>): readonly string[] => {
    const throttled = new Set<string>()
    for (let ms = 0; ms < 1000 * seconds; ms++, clock.stall(1)) {
      if (ms % 1000 === 0) throttled.clear()
      if (ms % 1000 === 0) state.dnsQueries += dns
      for (const [caller, rate] of Object.entries(rates))
        if (ms % (1000 / rate) === 0 && detector.count(caller)) throttled.add(caller)
    }
    return [...throttled]
  }
  return {
    state,
    run,
    reported: () => detector.floods(state.hasBacklog).map(({ caller, rate }) => `${caller} ${rate}`),
  }
}

const cases: readonly [string, Record<string, number>, isSaturated: boolean, string[], string[]][] = [
  ['a heavy caller that is alone', { a: 1000 }, true, [], ['a 1000']],
  ['a heavy caller beside a light one', { a: 1000, b: 1 }, true, ['a'], ['a 1000']],
  ['a heavy caller beside DNS queries', { a: 1000, dns: 1 }, true, ['a'], ['a 1000']],
  ['many requests that the agent keeps up with', { a: 1000, b: 1 }, false, [], []],
  ['two heavy callers', { a: 500, b: 1000 }, true, [], ['b 1000', 'a 500']],
  ['few but expensive requests', { a: 20, b: 1 }, true, ['a'], ['a 20']],
  ['a saturated agent without a dominant caller', { a: 100, b: 100, c: 100 }, true, [], []],
]
for (const [name, rates, isSaturated, throttled, reported] of cases)
  void t.test(`${name}: throttles [${throttled.join()}] and reports [${reported.join()}]`, async t => {
    const detector = detecting()
    detector.state.isSaturated = isSaturated
    t.strictSame([detector.run(10, rates), detector.reported()], [throttled, reported])
    detector.state.isSaturated = false
    t.strictSame([detector.run(3, { a: 1, b: 1 }), detector.reported()], [[], []], 'both end with the flood')
  })

void t.test('a flood is throttled after a second, reported after two, and let through once in 30', async t => {
  const { state, run, reported } = detecting()
  state.isSaturated = true
  const seconds = Array.from({ length: 62 }, () => [run(1, { a: 1000, b: 10 }).length, reported().length])
  const secondsWithout = (column: number) => seconds.flatMap((one, at) => (one[column] === 0 ? at : []))
  t.strictSame([secondsWithout(0), secondsWithout(1)], [[0, 30, 60], [0]])
})

void t.test('a caller with few requests is not blamed for other work, unless they pile up', async t => {
  const { state, run, reported } = detecting()
  Object.assign(state, { isSaturated: true, hasBacklog: false })
  run(5, { a: 20 })
  t.strictSame(reported(), [])
  run(5, { a: 200 })
  t.strictSame(reported(), ['a 200'])
})
