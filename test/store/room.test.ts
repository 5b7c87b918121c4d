import t from 'tap'
import { missingInEtcd, missingInLmdb } from '../../src/store/room.js'

const many = (size: number): readonly number[] => Array.from({ length: 1000 }, () => size)
const adding = (size: number) => ({ present: [], removed: [], added: many(size) })

/** The size of an entry, and the bytes that each of many such entries took in etcd 3.4 and in LMDB. */
const measured = [
  [27, 89, 150],
  [217, 318, 412],
  [917, 1377, 1386],
  [2117, 4116, 4150],
  [5017, 6166, 8247],
  [100_017, 103_594, 102_434],
] as const

void t.test('the estimate for etcd is up to 4% too low, and that for LMDB never too low', async t => {
  for (const [size, etcd, lmdb] of measured) {
    const ofEtcd = missingInEtcd(adding(size), 0) / 1000 / etcd
    t.ok(ofEtcd > 0.96 && ofEtcd < 1.001, `etcd, ${size} bytes: ${ofEtcd}`)
    const ofLmdb = missingInLmdb(adding(size), 0) / 1000 / lmdb
    t.ok(ofLmdb >= 1 && ofLmdb < 1.5, `LMDB, ${size} bytes: ${ofLmdb}`)
  }
})

void t.test('etcd has room for a state that fits its quota, or that is no larger than the present one', async t => {
  const present = many(3000)
  t.equal(missingInEtcd({ present, removed: present, added: many(5000) }, 6_144_000), 0)
  t.equal(missingInEtcd({ present, removed: present, added: many(5000) }, 6_000_000), 144_000)
  t.equal(missingInEtcd({ present, removed: present, added: present }, 1), 0)
})

void t.test('in LMDB, deletions make room for small entries only', async t => {
  const present = many(100_000)
  t.equal(missingInLmdb({ present, removed: present, added: many(100) }, -5000), 0)
  t.equal(missingInLmdb({ present, removed: present, added: many(5000) }, 8_000_000), 192_000)
})
