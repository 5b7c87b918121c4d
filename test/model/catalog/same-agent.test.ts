import t from 'tap'
import { isSameAgent } from '../../../src/model/catalog/same-agent.js'

const agent = { name: 'web', address: '192.0.2.1', ports: { lan: 8301, wan: 8302 } }

for (const [what, change, expected] of [
  ['another name', { name: 'copy' }, false],
  ['another address', { address: '192.0.2.2' }, false],
  ['another LAN port', { ports: { lan: 9301, wan: 8302 } }, false],
  ['only another WAN port', { ports: { lan: 8301, wan: 9302 } }, true],
] as const)
  t.test(`an agent with the same node ID and ${what} is ${expected ? 'the same' : 'another'} agent`, t => {
    const other = { ...agent, ...change }
    t.strictSame([isSameAgent(agent, other), isSameAgent(other, agent)], [expected, expected])
    t.end()
  })
