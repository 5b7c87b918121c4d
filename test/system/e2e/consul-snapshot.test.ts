import fs from 'node:fs'
import t from 'tap'
import { startAgent, type AgentProcess } from '../../support/agent-process.js'
import { startEtcd } from '../../support/etcd.js'
import { muster } from '../../support/muster.js'

const token = '11111111-1111-4111-8111-111111111111'
const fixture = 'test/fixtures/snapshots/consul-1.10'

type JsonObject = Readonly<Record<string, unknown>>

/** Fields that differ between clusters with the same data: indexes, times, ACL hashes and empty mesh settings. */
const volatileFields: ReadonlySet<string> = new Set(['CreateIndex', 'ModifyIndex', 'Hash', 'CreateTime', 'Proxy'])
const withoutVolatileFields = (value: unknown): unknown =>
  JSON.parse(JSON.stringify(value, (key, item: unknown) => (volatileFields.has(key) ? undefined : item)))

async function getStable(agent: AgentProcess, url: string): Promise<readonly JsonObject[]> {
  const result = await agent.api(url, { headers: { 'X-Consul-Token': token } })
  return withoutVolatileFields(await result.json()) as readonly JsonObject[]
}

const byId = (a: JsonObject, b: JsonObject): number =>
  String(a.ID ?? a.AccessorID).localeCompare(String(b.ID ?? b.AccessorID))

for (const engine of ['lmdb', 'etcd'] as const) {
  void t.test(`snapshots saved by Consul are restored with their data and ACLs on ${engine}`, async t => {
    const store = engine === 'lmdb' ? {} : { store: { etcd: { endpoints: [(await startEtcd(t)).endpoint] } } }
    const agent = await startAgent(t, {
      // The node of the recorded session. A restore retains an agent's node only if that agent exists.
      flags: ['-node=old-1'],
      conf: {
        'agent.json': {
          ports: { server: 0, serf_lan: 0, serf_wan: 0 },
          acl: { enabled: true, default_policy: 'deny', tokens: { initial_management: token, agent: token } },
          ...store,
        },
      },
    })
    t.match(await muster(['ready', '-wait=60s'], { agent }), { code: 0 })
    const env = { CONSUL_HTTP_TOKEN: token }

    for (const archive of ['open', 'acl'] as const) {
      const recorded = withoutVolatileFields(
        JSON.parse(fs.readFileSync(`${fixture}-${archive}.contents.json`, 'utf8')),
      ) as Readonly<Record<string, readonly JsonObject[]>>
      const result = await muster(['snapshot', 'restore', `${fixture}-${archive}.snap`], { agent, env })
      t.match(result, {
        code: 0,
        out: 'Restored snapshot\n',
        err: /left out: 2 records \(ConfigEntry, FederationState\)/,
      })
      t.notMatch(result.err, /11111111|e4920668/)
      t.strictSame(await getStable(agent, '/v1/kv/?recurse'), recorded.kv)
      t.strictSame(await getStable(agent, '/v1/health/service/postgres'), recorded.postgres)
      t.strictSame(await getStable(agent, '/v1/health/service/mail'), recorded.mail)
      t.strictSame([...(await getStable(agent, '/v1/query'))].sort(byId), [...(recorded.queries ?? [])].sort(byId))
      t.strictSame(await getStable(agent, '/v1/session/list'), recorded.sessions)
      if (archive === 'open') continue
      t.strictSame([...(await getStable(agent, '/v1/acl/roles'))].sort(byId), recorded.roles)
      const live = (recorded.tokens ?? []).filter(({ ExpirationTime }) => ExpirationTime === undefined)
      t.strictSame([...(await getStable(agent, '/v1/acl/tokens'))].sort(byId), [...live].sort(byId))
      t.strictSame(await getStable(agent, '/v1/acl/policy/66896dd3-0b00-6e47-a10c-9eb4e5e172ed'), {
        ID: '66896dd3-0b00-6e47-a10c-9eb4e5e172ed',
        Name: 'kv-read',
        Description: '',
        Rules: 'key_prefix "app/" { policy = "read" }',
      })
      t.match(await muster(['acl', 'bootstrap'], { agent }), { code: 1, err: /bootstrap no longer allowed/ })
      // A token from Consul retains its permissions.
      const robot = { CONSUL_HTTP_TOKEN: 'e4920668-cfb6-6136-ee63-4307b6bfb840' }
      t.match(await muster(['kv', 'get', 'app/flag'], { agent, env: robot }), { code: 0, out: 'on\n' })
      t.equal((await muster(['kv', 'put', 'app/flag', 'x'], { agent, env: robot })).code, 1)
    }
  })
}
