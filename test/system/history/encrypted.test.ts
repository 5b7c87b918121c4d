import t from 'tap'
import { testKeys } from '../../support/identity.js'
import { assertLinearizable, defaultSeconds } from './linearizability.js'

// Encryption affects only the timing of reads and writes, so half the duration is enough.
const seconds = Math.ceil(defaultSeconds / 2)

t.test(`an encrypted cluster's KV stays linearizable under ${seconds} s of failures`, t =>
  assertLinearizable(t, { seconds, conf: { 'encrypt.json': { encrypt: testKeys.one } } }),
)
