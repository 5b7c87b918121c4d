import t from 'tap'
import { CommitOrder, type CommitPosition } from '../../src/catalog/commit-order.js'
import { nextTurn } from '../../src/lib/async/next-turn.js'
import fc from '../support/fast-check.js'

interface Keys {
  readonly reads: readonly string[]
  readonly writes: readonly string[]
}

const enter = (order: CommitOrder, { reads, writes }: Keys): CommitPosition =>
  order.enter({ when: reads.map(key => ({ test: 'present', key })), then: writes.map(key => ({ kind: 'put', key })) })

const dependsOn = (one: Keys, other: Keys): boolean =>
  one.reads.some(key => other.writes.includes(key)) || one.writes.some(key => other.reads.includes(key))

t.test('a catalog write waits if and only if its keys conflict with a write in flight', async t => {
  const keys = fc.subarray(['a', 'b', 'c'])
  const step = fc.oneof(fc.constant(undefined), fc.record({ reads: fc.oneof(fc.constant([]), keys), writes: keys }))
  const property = fc.property(fc.array(step, { maxLength: 40, size: 'max' }), steps => {
    const order = new CommitOrder()
    const inFlight: (Keys & { readonly position: CommitPosition })[] = []
    return steps.every(arriving => {
      if (arriving === undefined) {
        inFlight.shift()?.position.leave()
        return true
      }
      const mustWait = inFlight.some(other => dependsOn(arriving, other))
      const position = enter(order, arriving)
      inFlight.push({ ...arriving, position })
      return mustWait === (position.ready !== undefined)
    })
  })
  t.doesNotThrow(() => {
    fc.assert(property, { numRuns: 500 })
  })
})

t.test('a catalog write waits for a slow conflicting write, even after 100 later writes finished', async t => {
  const order = new CommitOrder()
  const slow = enter(order, { reads: [], writes: ['a'] })
  for (let i = 0; i < 100; i++) enter(order, { reads: [], writes: ['b'] }).leave()
  const { ready } = enter(order, { reads: ['a', 'b'], writes: ['c'] })
  const state = () => Promise.race([ready?.then(() => 'goes'), nextTurn().then(() => 'waits')])
  t.equal(await state(), 'waits')
  slow.leave()
  t.equal(await state(), 'goes')
})
