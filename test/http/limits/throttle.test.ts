import t from 'tap'
import { Throttle } from '../../../src/http/limits/throttle.js'
import { nextTurn } from '../../../src/lib/async/next-turn.js'
import { FakeClock } from '../../support/fake-clock.js'

function throttling() {
  const clock = new FakeClock()
  const throttle = new Throttle(clock)
  const started = new Map<string, () => void>()
  const add = (names: string, kind: Parameters<Throttle['add']>[1] = 'other'): void => {
    for (const name of names) throttle.add(done => started.set(name, done), kind)
  }
  const startedAfter = async (turns: number): Promise<string> => {
    for (let turn = 0; turn < turns; turn++) await nextTurn()
    return [...started.keys()].join('')
  }
  return { clock, started, add, startedAfter }
}

void t.test('throttled requests start one in each turn, and only two are in progress', async t => {
  const { started, add, startedAfter } = throttling()
  add('abcdef')
  t.strictSame([await startedAfter(0), await startedAfter(1), await startedAfter(10)], ['a', 'ab', 'ab'])
  started.get('b')?.()
  started.get('b')?.()
  t.equal(await startedAfter(10), 'abc')
})

void t.test('slow requests do not stop the queue, and an essential one goes first', async t => {
  const { clock, add, startedAfter } = throttling()
  add('abcdefg')
  await startedAfter(10)
  add('x', 'essential')
  await clock.advance(10)
  t.equal(await startedAfter(10), 'abxc')
})

void t.test('blocking queries and other requests take turns', async t => {
  const { clock, add, startedAfter } = throttling()
  add('abcdefg', 'blocking')
  await startedAfter(10)
  add('xyz')
  await clock.advance(10)
  t.equal(await startedAfter(10), 'abxc')
})
