import t from 'tap'
import { RequestFailureLog } from '../../src/http/server/failure-log.js'
import { FakeClock } from '../support/fake-clock.js'
import { RecordingLog } from '../support/recording-log.js'

t.test('at most ten failed requests per error code are logged in ten seconds; the rest are counted', async t => {
  const log = new RecordingLog()
  const clock = new FakeClock()
  const failureLog = new RequestFailureLog(log, clock)
  for (let i = 0; i < 1000; i++) failureLog.warn('STORE_FULL', { path: `/v1/kv/${i}` })
  failureLog.warn('STORE_NO_LEADER', { path: '/v1/kv/a' })
  t.strictSame(
    log.lines.map(({ fields }) => [fields.code, fields.path]),
    [...Array.from({ length: 10 }, (_, i) => ['STORE_FULL', `/v1/kv/${i}`]), ['STORE_NO_LEADER', '/v1/kv/a']],
  )
  await clock.advance(9999)
  failureLog.warn('STORE_FULL', { path: '/v1/kv/late' })
  t.equal(log.lines.length, 11)
  await clock.advance(1)
  failureLog.warn('STORE_FULL', { path: '/v1/kv/next' })
  failureLog.warn('STORE_FULL', { path: '/v1/kv/after' })
  t.strictSame(
    log.lines.slice(11).map(({ fields }) => fields),
    [
      { path: '/v1/kv/next', code: 'STORE_FULL', others: 991 },
      { path: '/v1/kv/after', code: 'STORE_FULL' },
    ],
  )
  await clock.advance(20_000)
  failureLog.warn('STORE_FULL', { path: '/v1/kv/alone' })
  t.strictSame(log.lines.at(-1)?.fields, { path: '/v1/kv/alone', code: 'STORE_FULL' })
})
