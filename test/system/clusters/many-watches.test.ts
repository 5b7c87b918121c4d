import t from 'tap'
import { buildRelease } from '../../compat/build-release.js'
import { releases } from '../../compat/releases.js'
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
/** The last release that needs a connection for each blocking query. */
const earlier = releases[4]

async function restart(agent: ClusterAgent, command?: ClusterAgent['command']): Promise<void> {
  await agent.stop('SIGKILL')
  agent.command = command
  await agent.start()
  await until(`${agent.name} is ready`, async () => (await agent.api('/v1/agent/ready')).ok)
}

for (const [name, settings] of Object.entries({
  'in plaintext': {},
  'with encryption and ACLs': { encrypt: testKeys.one, acl },
}))
  void t.test(`a template follows 1,500 keys through each mix of this release and 0.4.0, ${name}`, async t => {
    const command = [process.execPath, await buildRelease(earlier)] as const
    const cluster = await startCluster(t, { servers: 1, clients: 1, command, conf: { 'agent.json': settings } })
    const [server, client] = cluster.agents as [ClusterAgent, ClusterAgent]
    const keys = keyNames(1500)
    const countOf = declareTemplate(client, [])
    const follow = async (watched: readonly string[], blocked: number, value: string): Promise<void> => {
      declareTemplate(client, watched)
      await until(`${blocked} queries wait on the server`, async () => (await blockedOn([server])) === blocked)
      await setKeys(client.url, twentyOf(watched), value)
      await until(`the file has "${value}"`, () => countOf(value) === 20)
    }
    await setKeys(server.url, keys, 'initial')

    await restart(client)
    await follow(keys, 1024, 'old server')
    const problems = await client.get<{ Code: string }[]>('/v1/agent/problems')
    t.match(
      problems.find(({ Code }) => Code === 'watch-limit'),
      { Subject: /^the template for .*keys.txt$/, Remedy: /^upgrade the servers/ },
    )
    t.equal((await client.api('/v1/kv/lock?index=1&wait=10ms')).status, 404, 'another caller can still watch')

    await restart(server)
    await follow(keys, 1500, 'both new')
    const connections = clusterConnections(client.pid)
    t.ok(connections >= 2 && connections <= 8, `${connections} connections`)

    declareTemplate(client, keys.slice(0, 100))
    await restart(client, command)
    await follow(keys.slice(0, 100), 100, 'old client')
  })
