import t from 'tap'
import { goThrough, rounds } from './encryption-rounds.js'

// To take clear text again, the first round on the way back, asks nothing of the others.
t.test('encryption can be disabled by rolling restarts without a failed request', t =>
  goThrough(t, [rounds.encrypts, rounds.understandsBoth, rounds.clear]),
)
