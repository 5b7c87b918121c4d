import t from 'tap'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { newCluster } from '../../support/cluster.js'
import { digAt } from '../../support/dig.js'
import { blocksOf } from '../../support/shell-document.js'
import { until } from '../../support/until.js'
import { transferLeader } from './transfer-leader.js'

const root = '10000000-0000-4000-8000-000000000001'
const reader = '10000000-0000-4000-8000-000000000002'
const dnsConfig = { prefer: { '*': 'zone', 'cache': 'node' }, serve_critical: { '*': true, 'half': '100%' } }
const Rules =
  'service_prefix "" { policy = "read" } node_prefix "" { policy = "read" } node "hidden" { policy = "deny" }'

/** The last digits of the addresses, or the status if there are none. */
async function resolved({ address }: ClusterAgent, name: string): Promise<string> {
  const { answer, status } = await digAt(address, 8600, `${name}.consul`)
  return (
    answer
      .map(record => record.at(-1))
      .sort()
      .join('') || status
  )
}

const expect = (agent: ClusterAgent, name: string, answer: string) =>
  until(`${agent.name} answers ${name} with ${answer}`, async () => (await resolved(agent, name)) === answer)

t.test('client agents prefer their zone and serve critical instances, with ACLs', async t => {
  const cluster = newCluster(t)
  const confOf = (n: number, zone: string, more: object, tokens = {}) => ({
    'a.json': {
      acl: { enabled: true, default_policy: 'deny', tokens: { agent: root, dns: reader, ...tokens } },
      locality: { region: 'eu', zone },
      services: ['web', 'cache', 'broken'].map(name => ({
        name,
        address: `10.0.0.${n}`,
        token: root,
        check: { ttl: '1h', status: name === 'broken' ? 'critical' : 'passing' },
      })),
      ...more,
    },
  })
  const server = await cluster.add({
    name: 'server',
    role: 'server',
    expect: 1,
    conf: confOf(1, 'a', { dns_config: dnsConfig }, { initial_management: root }),
  })
  await server.start()
  const write = (path: string, body: object, method = 'PUT') =>
    until(path, async () => (await server.api(`/v1/${path}?token=${root}`, { method, body: JSON.stringify(body) })).ok)
  await write('acl/policy', { Name: 'reader', Rules })
  await write('acl/token', { SecretID: reader, Policies: [{ Name: 'reader' }] })
  await write('query', { Name: 'q', Service: { Service: 'broken' } }, 'POST')
  await write('catalog/register', {
    Node: 'hidden',
    Address: '10.0.0.9',
    Service: { Service: 'broken' },
    Check: { Name: 'c', Status: 'critical' },
  })
  await write('query', { Name: 'half', Service: { Service: 'half' } }, 'POST')
  for (const [n, Status] of Object.entries({ 7: 'passing', 8: 'critical' }))
    await write('catalog/register', {
      Node: `n${n}`,
      Address: `10.0.0.${n}`,
      Service: { Service: 'half' },
      Check: { Name: 'c', Status },
    })
  const client = async (n: number, zone: string): Promise<ClusterAgent> => {
    const conf = confOf(n, zone, { dns_config: dnsConfig, retry_join: [server.address], leave_on_terminate: false })
    return (await cluster.add({ name: `c${n}`, role: 'client', conf })).start()
  }
  const [a, b] = await Promise.all([client(2, 'a'), client(3, 'b')])

  await expect(a, 'broken.service', '123')
  await expect(a, 'web.service', '12')
  await expect(b, 'web.service', '3')
  await expect(a, 'cache.service', '2')
  await expect(server, 'web.service', '12')
  await expect(a, 'q.query', '123')
  await expect(a, 'half.service', '78')
  await expect(a, 'half.query', '78')
  t.match((await a.cli('explain', `-token=${root}`, 'broken')).out, '3 of 4 instances, as a last resort')
  t.match(await (await a.api(`/v1/agent/problems?token=${root}`)).text(), 'dns-serving-critical')
  await until('the metric counts the answers', async () =>
    /^consul_dns_critical_answers\S* [1-9]/m.test(
      await (await a.api(`/v1/agent/metrics?format=prometheus&token=${root}`)).text(),
    ),
  )

  await a.put(`/v1/agent/service/maintenance/broken?enable=true&token=${root}`)
  await expect(a, 'broken.service', '13')
  await b.stop('SIGKILL')
  await expect(a, 'broken.service', '1')

  await server.stop('SIGKILL')
  await a.stop('SIGTERM')
  await a.start()
  const answers = await Promise.all(['web', 'cache', 'broken'].map(name => resolved(a, `${name}.service`)))
  t.strictSame(answers, ['12', '2', '1'], 'from the persisted views')
})

t.test(
  "the manual's examples of prefer and serve_critical hold through leader changes on a secured cluster",
  async t => {
    const example = (key: string): string =>
      blocksOf('docs/finding-services.md', 'json5').find(({ text }) => text.includes(key))?.text ?? ''
    const acl = {
      enabled: true,
      default_policy: 'deny',
      tokens: { initial_management: root, agent: root, dns: reader },
    }
    const cluster = newCluster(t)
    const conf = {
      'secure.json': { acl, encrypt: Buffer.alloc(32, 7).toString('base64'), retry_interval: '1s' },
      'near.json5': example('prefer:'),
      'critical.json5': example('serve_critical:'),
    }
    for (const name of ['s1', 's2', 's3']) await cluster.add({ name, role: 'server', expect: 3, conf })
    const cache = { service: { name: 'cache', address: '10.0.0.1', token: root } }
    const client = await cluster.add({ name: 'c1', role: 'client', conf: { ...conf, 'cache.json': cache } })
    for (const agent of cluster.agents) agent.flags = cluster.servers.map(({ address }) => `-retry-join=${address}`)
    await Promise.all(cluster.agents.map(agent => agent.start()))
    const write = (path: string, body: object) => until(path, () => client.put(`/v1/${path}?token=${root}`, body))
    await write('acl/policy', { Name: 'reader', Rules })
    await write('acl/token', { SecretID: reader, Policies: [{ Name: 'reader' }] })
    const register = (Service: string, n: 2 | 3, Status: string) =>
      write('catalog/register', {
        Node: `n${n}`,
        Address: `10.0.0.${n}`,
        Service: { Service },
        Locality: { Region: 'eu-west', Zone: n === 2 ? 'eu-west-1a' : 'eu-west-1b' },
        Check: { Name: Service, ServiceID: Service, Status },
      })
    const answers = { cache: '1', shop: '2', web: '23', billing: '23', mail: '23', db: 'NXDOMAIN' }
    for (const name of Object.keys(answers))
      for (const n of [2, 3] as const) await register(name, n, ['mail', 'db'].includes(name) ? 'critical' : 'passing')
    for (const [name, answer] of Object.entries(answers)) await expect(client, `${name}.service`, answer)

    const wrong = new Set<string>()
    const done = new AbortController()
    const lookups = (async () => {
      while (!done.signal.aborted)
        for (const [name, answer] of Object.entries(answers)) {
          const found = await resolved(client, `${name}.service`)
          if (found !== answer) wrong.add(`${name}: ${found}`)
        }
    })()
    try {
      for (const server of cluster.servers) await transferLeader(server, server, root)
      await (await cluster.leader()).crash()
      await until('a write succeeds again', () => client.put(`/v1/kv/a?token=${root}`, '1'))
    } finally {
      done.abort()
      await lookups
    }
    t.strictSame([...wrong], [])
    await register('shop', 2, 'critical')
    await register('mail', 3, 'passing')
    for (const agent of cluster.agents.filter(({ running }) => running))
      for (const name of ['shop', 'mail']) await expect(agent, `${name}.service`, '3')
  },
)
