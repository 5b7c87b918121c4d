import t from 'tap'
import { SyncLag } from '../../../src/agent/sync/lag.js'
import { FakeClock } from '../../support/fake-clock.js'

t.test('anti-entropy lag is the age of the oldest unsynced change, also across failed attempts', async t => {
  const clock = new FakeClock()
  const lag = new SyncLag(clock)
  t.equal(lag.seconds, 0)
  lag.changed()
  await clock.advance(1000)
  lag.startAttempt()
  lag.changed()
  await clock.advance(2000)
  t.equal(lag.seconds, 3)
  lag.finishAttempt('failed')
  t.equal(lag.seconds, 3)
  lag.startAttempt()
  await clock.advance(1000)
  lag.changed()
  lag.finishAttempt('succeeded')
  t.equal(lag.seconds, 0, 'a change made during the attempt counts from its own time')
  await clock.advance(1000)
  t.equal(lag.seconds, 1)
  lag.startAttempt()
  lag.finishAttempt('succeeded')
  t.equal(lag.seconds, 0)
})
