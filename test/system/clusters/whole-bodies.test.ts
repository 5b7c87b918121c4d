import t from 'tap'
import { startCluster } from '../../support/cluster.js'
import { testKeys } from '../../support/identity.js'
import { propertyRuns } from '../../support/property-runs.js'
import { failedUploads } from '../../support/random-uploads.js'
import { until } from '../../support/until.js'

const root = '11111111-0000-4000-8000-000000000001'
const acl = { enabled: true, default_policy: 'deny', tokens: { initial_management: root, agent: root, default: root } }

void t.test('a cluster with encryption and ACLs stores values of random sizes whole', async t => {
  const conf = { 'agent.json': { encrypt: testKeys.one, acl } }
  const cluster = await startCluster(t, { servers: 1, clients: 1, conf })
  for (const agent of cluster.agents) {
    await until(`${agent.name} accepts writes`, async () => (await agent.api('/v1/kv/ready', { method: 'PUT' })).ok)
    t.strictSame(await failedUploads(agent.url, propertyRuns(600)), [], `through ${agent.name}`)
  }
})
