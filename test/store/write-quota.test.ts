import t from 'tap'
import { MusterError } from '../../src/lib/errors.js'
import { WriteQuota, type WritePriority } from '../../src/store/index.js'

const error = () => new MusterError('STORE_FULL', 'full')
const put = (bytes: number) => [{ kind: 'put', key: 'k', value: Buffer.alloc(bytes - 1) }] as const

/** The priorities that are accepted now. */
const accepted = (quota: WriteQuota): WritePriority[] =>
  (['application', 'operation', 'health'] as const).filter(priority => {
    try {
      quota.settle(quota.admit(put(1), () => priority))
      return true
    } catch (rejection) {
      if (!(rejection instanceof MusterError)) throw rejection
      return false
    }
  })

t.test('applications are rejected at the quota, operations at the end of the reserve, and health never', async t => {
  const quota = new WriteQuota({ reserve: 400, error })
  t.strictSame(accepted(quota), ['application', 'operation', 'health'], 'before the first sample')
  for (const [available, expected] of [
    [1, ['application', 'operation', 'health']],
    [0, ['operation', 'health']],
    [-399, ['operation', 'health']],
    [-400, ['health']],
    [1000, ['application', 'operation', 'health']],
  ] as const) {
    quota.sample(available)
    t.equal(quota.isExhausted, available <= 0)
    t.strictSame(accepted(quota), expected, `${available} bytes are available`)
  }
})

t.test('the writes between two samples count, whether they have ended or are in flight', async t => {
  const quota = new WriteQuota({ reserve: 400, error })
  const write = () => quota.admit(put(100), () => 'application')
  quota.sample(1000)
  for (let count = 0; count < 10; count++) quota.settle(write())
  t.throws(write, { code: 'STORE_FULL' })

  quota.sample(1000)
  const inFlight = Array.from({ length: 11 }, write)
  quota.sample(1000)
  t.throws(write, { code: 'STORE_FULL' }, 'a sample does not forget the writes in flight')
  t.notOk(quota.isExhausted)
  for (const bytes of inFlight) quota.settle(bytes)
  t.ok(quota.isExhausted)
})

t.test('a deletion is accepted whatever its priority', async t => {
  const quota = new WriteQuota({ reserve: 400, error })
  quota.sample(-1000)
  t.equal(
    quota.admit([{ kind: 'delete' }], () => 'application'),
    0,
  )
})

t.test('a store that measures its space is measured before a rejection, and after many bytes', async t => {
  let available = 100
  const quota = new WriteQuota({ reserve: 0, error, measure: () => available })
  const write = (bytes: number) => quota.settle(quota.admit(put(bytes), () => 'application'))
  write(100)
  available = 1e9
  write(300_000)
  available = 0
  t.throws(() => write(1), { code: 'STORE_FULL' })
})
