import t from 'tap'
import { shouldReuseLease } from '../../../../src/cluster/membership/leases/lease-reuse.js'
import { seconds } from '../../../../src/lib/time/duration.js'

void t.test(
  'a liveness lease is replaced at random if its TTL is near the TTL for the cluster size, and always if far off',
  async t => {
    const stays = (ttl: number, due: number, random: number): boolean =>
      shouldReuseLease(seconds(ttl), seconds(due), random)
    for (const random of [0, 0.5]) {
      t.ok(stays(16, 16, random))
      for (const [ttl, due] of [
        [8, 16],
        [16, 8],
        [24, 40],
      ] as const)
        t.equal(stays(ttl, due, random), random > 0, `${ttl} s for ${due} s`)
      t.notOk(stays(8, 24, random))
      t.notOk(stays(40, 16, random))
    }
  },
)
