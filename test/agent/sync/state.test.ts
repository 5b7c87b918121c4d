import t from 'tap'
import { isWorking, next, type SyncEvent, type AntiEntropyState } from '../../../src/agent/sync/state.js'

const states: readonly AntiEntropyState[] = ['idle', 'full', 'pushing', 'behind', 'trying', 'stopped']
const events: readonly SyncEvent[] = ['full-due', 'changes-due', 'succeeded', 'failed', 'stop']

t.test('the anti-entropy state machine has the expected next state for every state and event', async t => {
  const table = Object.fromEntries(states.map(state => [state, events.map(event => next(state, event)).join(' ')]))
  t.strictSame(table, {
    idle: 'full pushing idle idle stopped',
    full: 'full full idle behind stopped',
    pushing: 'pushing pushing idle behind stopped',
    behind: 'full trying behind behind stopped',
    trying: 'trying trying full behind stopped',
    stopped: 'stopped stopped stopped stopped stopped',
  })
})

t.test('the anti-entropy state machine leaves a syncing state when the sync succeeds or fails', async t => {
  for (const state of states.filter(isWorking)) t.strictNotSame(next(state, 'succeeded'), state)
  for (const state of states.filter(isWorking)) t.equal(isWorking(next(state, 'failed')), false)
})
