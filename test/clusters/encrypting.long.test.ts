import t from 'tap'
import { goThrough, rounds } from './encryption-rounds.js'

t.test('encryption can be enabled by rolling restarts without a failed request', t =>
  goThrough(t, [rounds.clear, rounds.understandsBoth, rounds.encrypts, rounds.refusesOthers]),
)
