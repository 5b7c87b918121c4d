import t from 'tap'
import { assertNoFailures, poolsOf, summarizePools } from '../../src/cluster/keyring/keyring-pools.js'
import type { AgentKeyringResponse, AgentKeys } from '../../src/cluster/keyring/keyring-messages.js'

const one = { id: '1', text: 'k1=' }
const two = { id: '2', text: 'k2=' }
const join = { id: '1', text: 'join1_x' }

const agent = (name: string, keys: AgentKeys, server = false): AgentKeyringResponse => ({ name, server, keys })

t.test('the keyring listing counts the agents that hold each key, per LAN pool and for the WAN pool', t => {
  const responses = [
    { datacenter: 'dc1', agents: [agent('c1', [join]), agent('s1', [two, one], true)] },
    { datacenter: 'dc2', agents: [agent('s2', [one], true), { name: 'c2', server: false, error: 'it is away' }] },
  ]
  t.strictSame(summarizePools(poolsOf(responses, false)), [
    { wan: true, datacenter: 'dc1', keys: { 'k1=': 2, 'k2=': 1 }, primaryKeys: { 'k1=': 1, 'k2=': 1 }, agents: 2 },
    { wan: false, datacenter: 'dc1', keys: { 'k1=': 2, 'k2=': 1 }, primaryKeys: { 'k1=': 1, 'k2=': 1 }, agents: 2 },
    { wan: false, datacenter: 'dc2', keys: { 'k1=': 1 }, primaryKeys: { 'k1=': 1 }, agents: 2 },
  ])
  t.equal(summarizePools(poolsOf(responses, true)).length, 2)
  t.throws(
    () => {
      assertNoFailures(poolsOf(responses, false))
    },
    { message: '2 errors occurred:\n\t* dc2 (LAN) error: 1/2 nodes reported failure\n\t* c2: it is away\n\n' },
  )
  t.end()
})
