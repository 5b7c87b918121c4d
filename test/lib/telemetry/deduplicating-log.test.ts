import t from 'tap'
import { DeduplicatingLog } from '../../../src/lib/telemetry/index.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingLog } from '../../support/recording-log.js'

const made = () => {
  const log = new RecordingLog()
  const clock = new FakeClock()
  const repeats = new DeduplicatingLog(log, clock)
  return { log, clock, repeats, shown: () => log.lines.map(({ level, message, fields }) => [level, message, fields]) }
}

void t.test('a repeated failure reason is logged once, and then once a minute with its count', async t => {
  const { clock, repeats, shown } = made()
  for (let attempt = 1; attempt <= 185; attempt++) {
    repeats.log('warn', 'join failed', 'refused', { attempt })
    await clock.advance(1000)
  }
  t.strictSame(shown(), [
    ['warn', 'join failed', { attempt: 1 }],
    ['warn', 'still: join failed', { attempt: 61, times: 60, seconds: 60 }],
    ['warn', 'still: join failed', { attempt: 121, times: 60, seconds: 60 }],
    ['warn', 'still: join failed', { attempt: 181, times: 60, seconds: 60 }],
  ])
})

void t.test(
  'the deduplicating log writes each new failure reason immediately, and only once even if reasons alternate',
  t => {
    const { repeats, shown } = made()
    for (const reason of ['a', 'b', 'a', 'b', 'c', 'a']) repeats.log('error', 'failed', reason, { reason })
    t.strictSame(
      shown().map(([, , fields]) => fields),
      [{ reason: 'a' }, { reason: 'b' }, { reason: 'c' }],
    )
    repeats.reset()
    repeats.log('error', 'failed', 'a', { reason: 'again' })
    t.strictSame(shown().at(-1), ['error', 'failed', { reason: 'again' }])
    t.end()
  },
)

void t.test('the deduplicating log evicts its oldest messages, so its memory is bounded', t => {
  const { repeats, log } = made()
  for (let i = 0; i < 100; i++) repeats.log('warn', 'failed', String(i))
  t.equal(log.lines.length, 100)
  repeats.log('warn', 'failed', '99')
  t.equal(log.lines.length, 100, 'a recent message is suppressed')
  repeats.log('warn', 'failed', '0')
  t.equal(log.lines.length, 101, 'an evicted message is logged again')
  t.end()
})
