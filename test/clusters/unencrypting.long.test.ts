import t from 'tap'
import { goThrough, rounds } from './encryption-rounds.js'

// The first step back, accepting plaintext again, requires nothing of the other agents, so the test starts after it.
t.test('encryption can be disabled by rolling restarts without a failed request', t =>
  goThrough(t, [rounds.encrypts, rounds.understandsBoth, rounds.clear]),
)
