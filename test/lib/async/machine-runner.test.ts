import t from 'tap'
import { MachineRunner } from '../../../src/lib/async/machine-runner.js'

/** The state is the list of handled events, and each event is its own action. */
const next = (state: string, event: string) => ({ state: state + event, actions: [event] })

void t.test('a state machine queues an event dispatched during a transition until that transition ends', async t => {
  const calls: string[] = []
  const runner: MachineRunner<string, string, string> = new MachineRunner<string, string, string>('', {
    next,
    prepare: ([action = '']) => {
      if (action === 'a') runner.dispatch('b')
      calls.push(`prepare ${action} in "${runner.state}"`)
    },
    perform: ([action = ''], previous) => {
      if (action === 'a') runner.dispatch('c')
      calls.push(`"${previous}" to "${runner.state}"`)
    },
  })
  runner.dispatch('a')
  t.strictSame(calls, [
    'prepare a in ""',
    '"" to "a"',
    'prepare b in "a"',
    '"a" to "ab"',
    'prepare c in "ab"',
    '"ab" to "abc"',
  ])
})

void t.test('a state machine drops a transition whose prepare hook throws, and handles later events', async t => {
  const performed: string[] = []
  const runner = new MachineRunner('', {
    next,
    prepare: ([action]) => {
      if (action === 'a') throw new Error('disk full')
    },
    perform: actions => performed.push(...actions),
  })
  t.throws(() => {
    runner.dispatch('a')
  }, /disk full/)
  runner.dispatch('b')
  t.strictSame([runner.state, performed], ['b', ['b']])
})
