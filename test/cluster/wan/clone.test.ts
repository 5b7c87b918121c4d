import t, { type Test } from 'tap'
import { FakeClock } from '../../support/fake-clock.js'
import { until } from '../../support/until.js'
import { alive, datacenters, memberStatuses, type TestDatacenter } from './datacenters.js'

/** A clone of `w1` has joined `e1` before its own cluster rejected it. */
async function rejectedClone(t: Test) {
  const [east, west] = datacenters(t, 'east', 'west') as [TestDatacenter, TestDatacenter]
  const e1 = await east.start('e1')
  const w1 = await west.start('w1')
  await w1.wan.join([e1.address])
  const clock = new FakeClock()
  let isRejected = false
  const clone = await west.start('w1', { id: w1.info().id, clock, isClone: () => isRejected })
  await clone.wan.join([e1.address])
  isRejected = true
  await until('the original is listed again', () => e1.wan.members()[1]?.port === w1.rpc.ports.wan)
  return { e1, clone, clock }
}

void t.test('a rejected clone neither joins another datacenter nor can be joined', async t => {
  const { e1, clone } = await rejectedClone(t)
  await t.rejects(clone.wan.join([e1.address]), /is a clone/)
  await t.rejects(e1.wan.join([clone.address]), /is a clone/)
})

void t.test('a rejected clone sends no pings, and no notice that its original leaves', async t => {
  const { e1, clone, clock } = await rejectedClone(t)
  const calls = t.capture(clone.client, 'call', clone.client.call.bind(clone.client))
  await clock.advance(120_000)
  await clone.leave()
  t.equal(calls().length, 0)
  t.strictSame(memberStatuses(e1), alive('e1.east', 'w1.west'))
})
