import t from 'tap'
import { startAgent, writeConf, type AgentProcess } from '../../support/agent-process.js'
import { digAt } from '../../support/dig.js'
import { startEtcd } from '../../support/etcd.js'
import { muster } from '../../support/muster.js'
import { until } from '../../support/until.js'

const consulToken = '11111111-1111-4111-8111-111111111111'
const musterToken = '22222222-2222-4222-8222-222222222222'

const settings = (token: string, more: object = {}): Readonly<Record<string, unknown>> => ({
  ports: { server: 0, serf_lan: 0, serf_wan: 0 },
  acl: { enabled: true, default_policy: 'deny', tokens: { initial_management: token, agent: token, dns: token } },
  ...more,
})

const put = (agent: AgentProcess, token: string, url: string, body: unknown): Promise<Response> =>
  agent.api(url, { method: 'PUT', headers: { 'X-Consul-Token': token }, body: JSON.stringify(body) })

for (const engine of ['lmdb', 'etcd'] as const)
  void t.test(`a server on ${engine} mirrors another cluster read-only; the data outlives the mirroring`, async t => {
    const consul = await startAgent(t, { conf: { 'agent.json': settings(consulToken) }, flags: ['-node=old-1'] })
    t.match(await muster(['ready', '-wait=60s'], { agent: consul }), { code: 0 })
    const ext = { Node: 'ext', Address: '192.0.2.1', Service: { Service: 'db', Port: 5432 } }
    t.equal((await put(consul, consulToken, '/v1/catalog/register', ext)).status, 200)
    t.equal((await put(consul, consulToken, '/v1/agent/service/register', { Name: 'web', Port: 80 })).status, 200)
    const old = { agent: consul, env: { CONSUL_HTTP_TOKEN: consulToken } }
    t.equal((await muster(['kv', 'put', 'app/a', 'one'], old)).code, 0)

    const store = engine === 'lmdb' ? {} : { store: { etcd: { endpoints: [(await startEtcd(t)).endpoint] } } }
    const mirror = { mirror: { address: `http://127.0.0.1:${consul.http}`, token: consulToken } }
    const agent = await startAgent(t, { conf: { 'agent.json': settings(musterToken, { ...store, ...mirror }) } })
    const own = { agent, env: { CONSUL_HTTP_TOKEN: musterToken } }
    await until('the key is mirrored', async () => (await muster(['kv', 'get', 'app/a'], own)).out === 'one\n')
    const found = async (name: string): Promise<number> =>
      (await digAt('127.0.0.1', agent.dns, `${name}.service.consul`, 'SRV')).answer.length
    await until('DNS has both services', async () => (await found('web')) === 1 && (await found('db')) === 1)
    t.match(await muster(['catalog', 'nodes', '-detailed'], own), { out: /old-1 .* http:\/\/127\.0\.0\.1:\d+\n/ })
    const locked = await muster(['lock', '-try=5s', 'app', 'true'], own)
    t.match(locked, { code: 1, err: /is mirrored from http:\/\/127\.0\.0\.1:\d+ and is read-only here/ })
    t.notMatch(agent.output(), new RegExp(consulToken))

    // Without the mirror, everything remains except the nodes that have an agent in the source cluster.
    await agent.stop()
    writeConf(`${agent.conf}/agent.json`, settings(musterToken, store))
    const after = await agent.restart()
    const now = { agent: after, env: { CONSUL_HTTP_TOKEN: musterToken } }
    await until('keys may be written', async () => (await muster(['kv', 'put', 'app/a', 'two'], now)).code === 0)
    t.match(await muster(['catalog', 'nodes'], now), { out: /^Node .*\next .*\nn1 .*\n$/ })
  })
