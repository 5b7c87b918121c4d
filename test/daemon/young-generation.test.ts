import t from 'tap'
import { collectGarbage } from '../../src/daemon/release-memory.js'
import { keepYoungGenerationSmall, ofThisProcess } from '../../src/daemon/young-generation.js'
import { FakeClock } from '../support/fake-clock.js'
import { until } from '../support/until.js'

const megabyte = 1024 * 1024

t.test('it is made small while little is done, and may grow with the work', async t => {
  const clock = new FakeClock()
  let size = 0
  let busy = 0
  let mayDouble = false
  const told = { mayGrow: true, preferMemory: false }
  const kept = keepYoungGenerationSmall(clock, {
    size: () => size * megabyte,
    busy: () => busy,
    mayGrow: may => {
      told.mayGrow = may
    },
    preferMemory: prefer => {
      told.preferMemory = prefer
    },
    mayDoubleHeap: may => {
      mayDouble = may
    },
  })
  for (const [what, now, expected, wait = 10_000] of [
    ['a start goes on', { size: 32, busy: 0.9 }, { mayGrow: true, preferMemory: false }],
    ['it is quiet after it', { size: 32, busy: 0.1 }, { mayGrow: false, preferMemory: true }],
    ['there is work in the meantime', { size: 32, busy: 0.5 }, { mayGrow: true, preferMemory: false }, 250],
    ['and then none', { size: 32, busy: 0.1 }, { mayGrow: false, preferMemory: true }],
    ['it has become small', { size: 2, busy: 0.1 }, { mayGrow: true, preferMemory: false }, 250],
    ['it has grown as far as it needs', { size: 8, busy: 0.1 }, { mayGrow: false, preferMemory: false }],
    ['much is asked', { size: 8, busy: 0.5 }, { mayGrow: true, preferMemory: false }],
  ] as const) {
    ;({ size, busy } = now)
    await clock.advance(wait)
    t.strictSame(told, expected, what)
    t.equal(mayDouble, now.busy > 0.1, 'the heap may double under load only')
  }
  ;({ size, busy } = { size: 32, busy: 0 })
  await clock.advance(10_000)
  kept.close()
  t.strictSame(told, { mayGrow: true, preferMemory: false }, 'and the process is as before when the agent has stopped')
  t.equal(clock.pending, 0)
})

t.test('the engine does what it is told', async t => {
  const young = ofThisProcess()
  const work = (objects: number): unknown[] => Array.from({ length: objects }, (_, i) => [i, i])
  while (young.size() < 16 * megabyte) t.ok(work(300_000))
  young.mayGrow(false)
  young.preferMemory(true)
  t.teardown(() => {
    young.mayGrow(true)
    young.preferMemory(false)
  })
  // As at the end of a start. An engine that is busy leaves it as it is by itself.
  collectGarbage()
  await until('it is small', () => work(2000) && young.size() <= 4 * megabyte)
  young.preferMemory(false)
  work(500_000)
  t.ok(young.size() <= 4 * megabyte, 'and it does not grow again')
  t.ok(young.busy() > 0)
  young.mayGrow(true)
  while (young.size() < 16 * megabyte) t.ok(work(300_000), 'until it may')
})
