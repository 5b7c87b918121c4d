import t from 'tap'
import type { Topic } from '../../../src/catalog/index.js'
import { WatcherPacing } from '../../../src/http/reads/watcher-pacing.js'
import { nextTurn } from '../../../src/lib/async/next-turn.js'
import { FakeClock } from '../../support/fake-clock.js'

/** Returns how many watchers of index 1 have their response before the next turn of the event loop, and in the end. */
async function responses(count: number, index: number, blocking: Promise<void> | undefined): Promise<number[]> {
  const pacing = new WatcherPacing(new FakeClock())
  const topic = { name: 'web', index } as Topic
  let done = 0
  const turn = nextTurn().then(() => done)
  const all = Array.from({ length: count }, () => pacing.wait(topic, 1, blocking).then(() => done++))
  return [await turn, (await Promise.all(all)).length]
}

void t.test('only the many watchers of a topic that has changed are paced', async t => {
  t.strictSame(await responses(63, 2, Promise.resolve()), [63, 63])
  t.strictSame(await responses(200, 2, Promise.resolve()), [0, 200])
  t.strictSame(await responses(200, 1, Promise.resolve()), [128, 200], 'timeouts wait only for their turn')
})
