import t from 'tap'
import { MoveFailures } from '../../src/app/roles/move-failures.js'

const error = new Error('the disk is full')

void t.test('an LMDB-to-etcd migration is deemed unlikely to succeed after three failed attempts or 15 s', async t => {
  let now = 100_000
  const failures = new MoveFailures({ monotonic: () => now })
  const fail = (): boolean => {
    failures.attemptFailed(error)
    return failures.isPersistent
  }
  failures.started()
  t.strictSame([fail(), fail(), fail()], [false, false, true])
  failures.started()
  t.equal(fail(), false)
  now += 15_000
  t.equal(fail(), true)
  t.match(failures.last, { cause: 'the disk is full', isReverted: false })
  failures.succeeded()
  t.equal(failures.last, undefined)
})

void t.test('the delay before retrying a failed migration to etcd doubles, up to an hour', async t => {
  let now = 0
  const failures = new MoveFailures({ monotonic: () => now })
  const minutes = Array.from({ length: 8 }, () => {
    const from = now
    failures.reverted(error)
    while (failures.blocking !== undefined) now += 60_000
    return (now - from) / 60_000
  })
  t.strictSame(minutes, [1, 2, 4, 8, 16, 32, 60, 60])
  t.equal(failures.last?.isReverted, true, 'the failure is retained until a migration succeeds')
})
