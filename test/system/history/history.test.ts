import t from 'tap'
import { assertLinearizable, defaultSeconds as seconds } from './linearizability.js'

t.test(`KV operations on three servers stay linearizable under ${seconds} s of failures`, t =>
  assertLinearizable(t, { seconds }),
)
