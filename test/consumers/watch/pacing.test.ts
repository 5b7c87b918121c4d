import t from 'tap'
import { Watches, watchPlan } from '../../../src/consumers/watch/index.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingLog } from '../../support/recording-log.js'
import { until } from '../../support/until.js'

for (const index of ['7', ''])
  void t.test(`a watch backs off if its blocking query always returns at once with index "${index}"`, async t => {
    const clock = new FakeClock()
    let queries = 0
    const get = (): Promise<{ status: number; index: string; body: string }> =>
      // The failure ends a loop that would otherwise never yield.
      ++queries > 100 ? Promise.reject(new Error('too many')) : Promise.resolve({ status: 200, index, body: '[]' })
    const watches = new Watches({ clock, log: new RecordingLog(), source: { get } })
    t.teardown(() => watches.close())
    const written = { type: 'event', args: ['true'] }
    watches.update([watchPlan({ written, origin: { file: 'w.json', line: 1, column: 1 } })])
    await until('the watch has started', async () => {
      await clock.advance(10)
      return queries > 1
    })
    await clock.advance(10_000)
    t.ok(queries >= 10 && queries <= 15, `${queries} queries in ten seconds`)
  })
