import t from 'tap'
import { delayToSlot } from '../../src/cluster/heartbeat-slots.js'
import fc from '../support/fast-check.js'

void t.test(
  'heartbeats are aligned to time slots in large clusters, and the slots narrow as the cluster grows',
  async t => {
    for (const [members, expected] of [
      [3, 9000],
      [128, 9000],
      [129, 9116],
      [2048, 9116],
      [10_000, 8988],
      [50_000, 9004],
    ] as const)
      t.equal(delayToSlot(9000, 100, members), expected, `${members} members`)
  },
)

void t.test(
  "a heartbeat's send time is rounded to the nearest time slot, so it shifts by at most half a slot",
  async t => {
    fc.assert(
      fc.property(fc.integer({ min: 2000, max: 60_000 }), fc.nat(), (delay, now) => {
        const moved = delayToSlot(delay, now, 2000)
        return Math.abs(moved - delay) <= 256 && (now + moved) % 512 === 0
      }),
    )
    t.pass('for any delay at any time')
  },
)
