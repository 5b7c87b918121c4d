import t from 'tap'
import { rollOutRounds, rounds } from './encryption-rounds.js'

t.test('encryption can be enabled by rolling restarts without a failed request', t =>
  rollOutRounds(t, [rounds.plaintext, rounds.acceptsBoth, rounds.encrypts, rounds.requiresEncryption]),
)
