import t from 'tap'
import { BurstLog } from '../../../src/lib/telemetry/index.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingLog } from '../../support/recording-log.js'

function open() {
  const clock = new FakeClock()
  const log = new RecordingLog()
  const burst = new BurstLog(log, clock, { level: 'warn', summary: 'more' })
  const write = (lines: number): void => {
    for (let line = 0; line < lines; line++) burst.log('one', { line })
  }
  const counts = () => ({
    shown: log.messages('warn').filter(message => message === 'one').length,
    debug: log.messages('debug').length,
    summaries: log.lines.filter(({ message }) => message === 'more').map(({ fields }) => fields.count),
  })
  return { clock, burst, write, counts }
}

t.test('a burst gets 50 lines and a summary, and the next line is written at once', async t => {
  const { clock, write, counts } = open()
  for (let part = 0; part < 10; part++) {
    write(500)
    await clock.advance(100)
  }
  t.strictSame(counts(), { shown: 50, debug: 4950, summaries: [] })
  await clock.advance(2000)
  write(1)
  t.strictSame([counts(), clock.pending], [{ shown: 51, debug: 4950, summaries: [4950] }, 0])
})

t.test('a burst that goes on gets a summary every ten seconds, and no line is uncounted', async t => {
  const { clock, burst, write, counts } = open()
  for (let part = 0; part < 250; part++) {
    write(1)
    await clock.advance(100)
  }
  write(7)
  burst.flush()
  t.strictSame([counts(), clock.pending], [{ shown: 150, debug: 107, summaries: [50, 50, 7] }, 0])
})
