import t from 'tap'
import { InstanceList } from '../../client/src/fetch/instance-list.js'
import type { Instance } from '../../client/src/index.js'

const instance = (port: number) => ({ address: '::1', port, priority: port, weight: 1 }) as Instance
const first = instance(1)
const second = instance(2)

t.test('an instance that has failed is avoided for 10 seconds, unless it is the only one', async t => {
  const list = new InstanceList()
  list.failed(first, 0)
  t.equal(list.pick([first, second], 9999), second)
  t.equal(list.pick([first], 9999), first)
  t.equal(list.pick([first, second], 10_000), first)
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
