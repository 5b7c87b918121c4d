import t from 'tap'
import { InstanceList } from '../../client/src/routing/instance-list.js'

const instance = (port: number) => ({
  id: '',
  node: '',
  address: '::1',
  port,
  endpoint: `[::1]:${port}`,
  priority: port,
  weight: 1,
})
const first = instance(1)
const second = instance(2)

t.test('an instance is avoided only on evidence about that instance', async t => {
  // Each event has the time at which its request was sent, and the time at which it ended.
  for (const [events, isAvoided] of [
    ['unreachable 1', true],
    ['unreachable 1, responded 2', false],
    ['silent 1 200', true],
    ['silent 1 100', false],
    ['responded 2, silent 1 5000', false],
    ['responded 1, silent 2 5000', true],
    ['broken 1 2', true],
    ['responded 1, broken 2 3', false],
    ['responded 1, broken 2 4, broken 3 5', false],
    ['responded 1, broken 2 3, broken 4 5', true],
    ['responded 1, broken 2 3, responded 4, broken 5 6', false],
    ['responded 1, broken 2 200', true],
  ] as const) {
    const list = new InstanceList()
    for (const [event, sentAt, endedAt] of events.split(', ').map(one => one.split(' ')))
      list[event as 'silent'](first, Number(sentAt), Number(endedAt))
    t.equal(list.pick([first, second], 10_000), isAvoided ? second : first, events)
    t.equal(list.pick([first, second], 15_000), first)
  }
})

t.test('once all instances have failed, the first that responds does not get all traffic', async t => {
  const list = new InstanceList()
  for (const one of [first, second]) list.unreachable(one, 1)
  t.equal(list.pick([first, second], 2), first)
  list.responded(second, 3)
  t.equal(list.pick([first, second], 4), first)
})

t.test('an empty list applies at once, except for 10 seconds after an outage of the agent', async t => {
  const list = new InstanceList()
  list.update([first])
  list.updateAfterOutage([], 0)
  list.update([])
  list.updateAfterOutage([], 5000)
  t.strictSame([list.healthy(9999), list.healthy(10_000)], [[first], []])

  list.update([second])
  t.strictSame(list.healthy(0), [second])
  list.updateAfterOutage([second], 0)
  list.update([])
  t.strictSame(list.healthy(0), [])
})
