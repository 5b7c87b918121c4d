import t from 'tap'
import { rollOutRounds, rounds } from './encryption-rounds.js'

// The first step back, accepting plaintext again, requires nothing of the other agents, so the test starts after it.
t.test('encryption can be disabled by rolling restarts without a failed request', t =>
  rollOutRounds(t, [rounds.encrypts, rounds.acceptsBoth, rounds.plaintext]),
)
