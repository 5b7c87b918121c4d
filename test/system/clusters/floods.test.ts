import t from 'tap'
import { startCluster } from '../../support/cluster.js'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { until } from '../../support/until.js'
import { WatchingClients } from '../../support/watching-clients.js'

const root = '11111111-0000-4000-8000-000000000001'
const acl = { enabled: true, default_policy: 'deny', tokens: { initial_management: root, agent: root, default: root } }

const problemsOf = async (agent: ClusterAgent, code: string): Promise<readonly string[]> =>
  (await agent.get<{ Code: string; Subject: string }[]>('/v1/agent/problems')).flatMap(one =>
    one.Code === code ? one.Subject : [],
  )

void t.test('an application that floods a client agent is throttled, limited after a reload, and named', async t => {
  const { clients } = await startCluster(t, { servers: 1, clients: 1, conf: { 'acl.json': { acl } } })
  const [agent] = clients as [ClusterAgent]
  const { SecretID, AccessorID } = JSON.parse(
    await agent.put('/v1/acl/token', { Policies: [{ Name: 'global-management' }] }),
  ) as Record<string, string>
  let target = `/v1/agent/self?token=${SecretID}`
  const flood = await WatchingClients.open(
    [agent.address],
    32,
    () => target,
    () => undefined,
  )
  t.teardown(() => {
    flood.close()
  })
  const caller = new RegExp(`^127\\.[\\d.]+ with token ${AccessorID}$`)
  t.match(await until('the flood is listed', async () => (await problemsOf(agent, 'request-flood'))[0]), caller)
  await until('its requests are throttled', async () =>
    /^consul_http_throttled_requests [1-9]/m.test(
      await (await agent.api('/v1/agent/metrics?format=prometheus')).text(),
    ),
  )
  t.equal(flood.errors, 0, 'without a limit, nothing is rejected')

  agent.write('limits.json', { limits: { rpc_rate: 20, rpc_max_burst: 20 } })
  await agent.put('/v1/agent/reload')
  target = `/v1/catalog/nodes?token=${SecretID}`
  await until('its requests are rejected', () => flood.errors > 100)
  t.equal(await agent.put('/v1/kv/quiet', 'v'), 'true')
  await agent.put('/v1/agent/service/register', { Name: 'quiet' })
  await until('the agent has synced', async () => (await agent.dig('quiet.service.consul')).answer.length > 0)
  t.match(await problemsOf(agent, 'rate-limited'), [caller])
  t.notMatch(agent.output, SecretID)

  flood.close()
  await until('the flood is no longer listed', async () => (await problemsOf(agent, 'request-flood')).length === 0)
})
