import t from 'tap'
import { closingController } from '../../../src/lib/async/closing-controller.js'
import { pause } from '../../../src/lib/async/pause.js'
import { FakeClock } from '../../support/fake-clock.js'

void t.test('a shutdown AbortController cancels 50 pending sleeps without a listener leak warning', async t => {
  const warnings: string[] = []
  const onWarning = ({ name }: Error): void => {
    warnings.push(name)
  }
  process.on('warning', onWarning)
  t.teardown(() => process.off('warning', onWarning))
  const closing = closingController()
  const clock = new FakeClock()
  const pauses = Array.from({ length: 50 }, () => pause(clock, 1000, closing.signal))
  closing.abort()
  await Promise.all(pauses)
  await new Promise(resolve => setImmediate(resolve))
  t.strictSame(warnings, [])
})
