import t from 'tap'
import { WatcherPacing } from '../../../src/http/reads/watcher-pacing.js'
import { nextTurn } from '../../../src/lib/async/next-turn.js'
import { revision } from '../../../src/store/index.js'
import { FakeClock } from '../../support/fake-clock.js'

void t.test('the blocking queries of many keys that change at once get their responses over several turns', async t => {
  const pacing = new WatcherPacing(new FakeClock())
  let responses = 0
  const all = Array.from({ length: 1000 }, (_, at) =>
    pacing.wait({ name: `key ${at}`, index: revision(2) }, 1, Promise.resolve()).then(() => responses++),
  )
  await nextTurn()
  t.equal(responses, 128)
  await Promise.all(all)
})
