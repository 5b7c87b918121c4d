import t from 'tap'
import { readSurvivors } from '../../../../src/cluster/bootstrap/recovery/recovery-file.js'

void t.test('errors in raft/peers.json have a line and a column', t => {
  for (const [text, message] of [
    ['', /^f:1:1: /],
    ['["10.0.1.8:8300",', /^f:1:18: /],
    ['["10.0.0.1:8300",\n]', /^f:2:1: /],
    ['\n {}', /^f:2:2: expected a non-empty list/],
    ['[ 7]', /^f:1:3: a server is written as/],
    ['[{"id": "a,\\"]", "address": "10.0.0.1:8300"},\n  "b"]', /^f:2:3: 'b' is not a valid ip:port/],
  ] as const)
    t.throws(() => readSurvivors('f', text), { code: 'CLUSTER_RECOVERY_FILE', message }, text)
  t.end()
})
