import t from 'tap'
import { startCluster } from '../../support/cluster.js'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { testKeys } from '../../support/identity.js'
import { until } from '../../support/until.js'
import {
  blockedOn,
  clusterConnections,
  declareTemplate,
  keyNames,
  setKeys,
  twentyOf,
} from '../../support/watched-keys.js'

const root = '11111111-0000-4000-8000-000000000001'
const acl = { enabled: true, default_policy: 'deny', tokens: { initial_management: root, agent: root, default: root } }

for (const [name, settings] of Object.entries({
  'in plaintext': {},
  'with encryption and ACLs': { encrypt: testKeys.one, acl },
}))
  void t.test(`a template follows 1,500 keys over a few connections, ${name}`, async t => {
    const cluster = await startCluster(t, { servers: 1, clients: 1, conf: { 'agent.json': settings } })
    const [server, client] = cluster.agents as [ClusterAgent, ClusterAgent]
    const keys = keyNames(1500)
    await setKeys(server.url, keys, 'initial')
    const countOf = declareTemplate(client, keys)
    await until('all queries wait on the server', async () => (await blockedOn([server])) === keys.length)
    await setKeys(client.url, twentyOf(keys), 'changed')
    await until('the file has the changes', () => countOf('changed') === 20)
    const connections = clusterConnections(client.pid)
    t.ok(connections >= 2 && connections <= 8, `${connections} connections`)
  })
