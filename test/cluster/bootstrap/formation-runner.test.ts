import t from 'tap'
import { FormationRunner, type Effects } from '../../../src/cluster/bootstrap/state-machine/runner.js'
import { nextTurn } from '../../../src/lib/async/next-turn.js'

void t.test('cluster formation halts and starts no further task if saving its state fails at startup', async t => {
  const error = new Error('disk full')
  const disk = {
    hasData: false,
    recoveryPeers: undefined,
    cluster: 'c1',
    wonBootstrapElection: false,
    addressChanged: false,
  }
  const calls: unknown[] = []
  const steps: Partial<Effects['steps']> = {
    'update-record': () => {
      throw error
    },
    'complete-call': step => calls.push(step),
  }
  const jobs: Partial<Effects['jobs']> = {
    'read-disk': () => Promise.resolve({ type: 'disk-read', disk }),
    'search': job => new Promise(() => calls.push(job)),
  }
  const runner = new FormationRunner({ steps, jobs } as Effects)
  await nextTurn()
  t.equal(runner.state.phase, 'halted')
  t.strictSame(calls, [{ do: 'complete-call', call: 'start', error }])
})
