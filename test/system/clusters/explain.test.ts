import t from 'tap'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { newCluster } from '../../support/cluster.js'
import { commandLine } from '../../support/command-line.js'
import { digAt } from '../../support/dig.js'
import { until } from '../../support/until.js'

const root = '10000000-0000-4000-8000-000000000001'
const homeReader = '10000000-0000-4000-8000-000000000002'

const explain = ({ url }: ClusterAgent, name: string, token = root) =>
  commandLine(['explain', `-http-addr=${url}`, `-token=${token}`, name])

const resolves = async ({ address }: ClusterAgent, name: string): Promise<boolean> =>
  (await digAt(address, 8600, name)).answer.length > 0

for (const enabled of [true, false])
  t.test(
    `muster explain agrees with DNS across datacenters and outages, ${enabled ? 'with' : 'without'} ACLs`,
    async t => {
      const cluster = newCluster(t)
      const start = async (name: string, role: 'server' | 'client', settings: object, more = {}) => {
        const tokens = { agent: root, dns: root, replication: root, ...more }
        const acl = { enabled, default_policy: 'deny', enable_token_replication: true, tokens }
        const conf = { 'a.json': { acl, primary_datacenter: 'dc1', ...settings } }
        return (await cluster.add({ name, role, conf, ...(role === 'server' && { expect: 1 }) })).start()
      }
      const service = (name: string) => ({ service: { name, tags: ['primary'], token: root } })
      const home = await start('home', 'server', service('web'), { initial_management: root })
      const wan = { datacenter: 'dc2', retry_join_wan: [home.address], retry_interval_wan: '1s' }
      const [, client] = await Promise.all([
        start('far', 'server', { ...wan, ...service('db') }),
        start('client', 'client', {
          retry_join: [home.address],
          retry_interval: '1s',
          reject_api_overrides: false,
          ...service('own'),
        }),
      ])
      const write = async (path: string, body: object, method = 'PUT'): Promise<void> => {
        t.equal((await home.api(`/v1/${path}?token=${root}`, { method, body: JSON.stringify(body) })).status, 200, path)
      }
      await until('the other datacenter is in DNS', () => resolves(client, 'db.service.dc2.consul'))
      await write('query', { Name: 'any-db', Service: { Service: 'db', Failover: { Datacenters: ['dc2'] } } }, 'POST')
      const names = ['web.service.consul', 'own.service.consul', 'primary.db.service.dc2.consul', 'any-db.query.consul']
      for (const agent of [home, client]) {
        for (const name of names) {
          await until(`${name} resolves`, () => resolves(agent, name))
          t.match(await explain(agent, name), { code: 0, out: /^\S+ is in DNS: 1 of 1 instance\n\n/ }, name)
        }
        t.match(await explain(agent, 'far.node.dc2'), { code: 0 })
        for (const name of ['db', 'backup.db.service.dc2', 'own.service.dc2', 'db.service.dc9', 'any-db.query.dc2'])
          t.match(await explain(agent, name), { code: 2 }, name)
      }
      await client.api(`/v1/agent/service/register?token=${root}`, { method: 'PUT', body: '{"Name": "own"}' })
      t.match(
        await explain(home, 'own'),
        {
          code: 0,
          out: /service "own" \(.*a\.json:\d+\) on client is overridden: .* "muster reload" on client restores/,
        },
        'the override of an instance on another node',
      )
      if (enabled) {
        const Rules = 'service_prefix "" { policy = "read" } node_prefix "" { policy = "read" }'
        await write('acl/policy', { Name: 'home', Rules, Datacenters: ['dc1'] })
        await write('acl/token', { SecretID: homeReader, Policies: [{ Name: 'home' }] })
        t.match(await explain(client, 'web', homeReader), { code: 0 })
        for (const name of ['db.service.dc2', 'any-db.query']) {
          const { code, out } = await explain(client, name, homeReader)
          t.strictSame([code, out.includes('far')], [1, false], `a policy for dc1 does not show ${name}`)
        }
      }

      await home.stop('SIGKILL')
      await until('the age is reported', async () =>
        (await explain(client, 'web')).out.includes('no server has confirmed'),
      )
      for (const name of ['web.service.consul', 'own.service.consul', 'any-db.query.consul'])
        t.strictSame([(await explain(client, name)).code, await resolves(client, name)], [0, true], name)
      t.match(await explain(client, 'never-seen'), { code: 1, out: /unknown.*SERVFAIL/ })

      await client.stop('SIGTERM')
      await client.start()
      t.ok(await resolves(client, 'web.service.consul'), 'DNS answers from persisted views')
      t.match(await explain(client, 'web'), { code: 0, out: /no server has confirmed/ })
    },
  )
