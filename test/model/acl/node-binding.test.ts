import t from 'tap'
import { isBoundNode } from '../../../src/model/acl/node-binding.js'

void t.test('a binding names one node, in any letter case, and only in its own datacenter', async t => {
  const binding = { node: 'web', datacenter: 'dc1', isLocal: true }
  t.strictSame(
    ['web', 'WEB', 'web-2', ''].filter(node => isBoundNode(binding, node)),
    ['web', 'WEB'],
  )
  t.notOk(isBoundNode({ ...binding, isLocal: false }, 'web'))
})
