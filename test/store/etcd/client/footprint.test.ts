import t from 'tap'
import { BatchFootprint, type Footprint } from '../../../../src/store/etcd/client/commit/footprint.js'

const none: Footprint = { reads: [], writes: [], readRanges: [], writeRanges: [] }

/** Each way to touch a key. */
function accessesTo(key: string): readonly (readonly [name: string, Footprint])[] {
  const ranges = [{ from: key, to: `${key}z` }]
  return [
    ['read', { ...none, reads: [key] }],
    ['read a range', { ...none, readRanges: ranges }],
    ['write', { ...none, writes: [key] }],
    ['write a range', { ...none, writeRanges: ranges }],
  ]
}

void t.test('two transactions conflict exactly if one writes what the other touches', async t => {
  for (const [first, footprint] of accessesTo('a')) {
    const batch = new BatchFootprint()
    batch.add(footprint)
    for (const [second, other] of accessesTo('a'))
      t.equal(batch.conflictsWith(other), `${first} ${second}`.includes('write'), `${first}, then ${second}`)
    t.notOk(
      accessesTo('b').some(([, other]) => batch.conflictsWith(other)),
      `${first}, then another key`,
    )
  }
})
