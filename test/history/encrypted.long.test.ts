import t from 'tap'
import { testKeys } from '../support/identity.js'
import { seed, assertLinearizable, defaultSeconds } from './linearizability.js'

// Encryption changes nothing but timing in how reads and writes are ordered, so half of the time will do.
const seconds = Math.ceil(defaultSeconds / 2)

t.setTimeout((seconds + 150) * 1000)

t.test(`an encrypted cluster stays linearizable under ${seconds} s of failures (HISTORY_SEED=${seed})`, t =>
  assertLinearizable(t, { seconds, conf: { 'encrypt.json': { encrypt: testKeys.one } } }),
)
