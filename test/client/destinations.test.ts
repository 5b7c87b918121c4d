// The client library uses the instances that DNS answers with, through a client agent and with its own token.
// @requires dig
import t from 'tap'
import { Agent } from '../../client/src/agent.js'
import { Client } from '../../client/src/index.js'
import { DestinationSource } from '../../client/src/routing/destinations.js'
import { startApiStub } from '../support/api-stub.js'
import { newCluster } from '../support/cluster.js'
import { until } from '../support/until.js'
import { echo } from './instances.js'

const root = '11111111-2222-4333-8444-555555555555'
const reader = '21111111-2222-4333-8444-555555555555'
const acl = { enabled: true, default_policy: 'deny', tokens: { initial_management: root, agent: root, dns: root } }

/** The last number of its address stands for an instance. */
const instance = (name: string, number: number, status = 'passing', fields: object = {}) => ({
  name,
  id: `${name}${number}`,
  address: `127.0.0.${number}`,
  port: 80,
  token: root,
  check: { ttl: '1h', status },
  ...fields,
})

t.test('a name has the instances of its DNS answer, and the others for failover', async t => {
  const { port } = await echo(t)
  const dns_config = { only_passing: true, prefer: { near: 'node' }, serve_critical: { open: true } }
  const queries = [
    { name: 'blue', service: { service: 'web', tags: ['v2'] } },
    { name: 'rescue', service: { service: 'open' } },
  ]
  const services = [
    instance('web', 1, 'passing', { tags: ['V2'], port }),
    instance('web', 2),
    instance('web', 3, 'warning'),
    instance('web', 4, 'passing', { priority: 2 }),
    instance('open', 5, 'critical'),
    instance('down', 6, 'critical'),
    instance('near', 7),
  ]
  const cluster = newCluster(t)
  const server = await cluster.add({
    name: 's1',
    role: 'server',
    expect: 1,
    conf: { 'a.json': { acl, services, prepared_queries: queries } },
  })
  const own = { acl, dns_config, alt_domain: 'corp', service: instance('near', 8), retry_join: [server.address] }
  const local = await cluster.add({ name: 'c1', role: 'client', conf: { 'a.json': own } })
  await Promise.all([server.start(), local.start()])
  const ranksOf = async (name: string, token = root): Promise<string> => {
    const { body = [] } = await new DestinationSource(new Agent(local.url, token)).request(name, {})
    const ranks = [...new Set(body.map(({ priority = 0 }) => priority))].sort((a, b) => a - b)
    const numbers = (rank: number) => body.filter(one => one.priority === rank).map(one => one.address.at(-1))
    return ranks.map(rank => numbers(rank).sort().join('')).join(' ')
  }
  await until('all is registered', async () => (await ranksOf('near')) === '8 7' && (await ranksOf('blue.query.corp')))
  await until('DNS is ready', async () => (await local.dig('web.service.consul')).answer.length > 0)

  for (const [name, ranks] of [
    ['web.service.consul', '12 4'],
    ['v2.web.service.dc1.corp.', '1'],
    ['v3.web.service.consul', ''],
    ['open.service.consul', '5'],
    ['down.service.consul', ''],
    ['near.service.consul', '8 7'],
    ['blue.query.consul', '1'],
    ['rescue.query.consul', '5'],
    ['missing.query.consul', ''],
  ] as const) {
    t.equal(await ranksOf(name), ranks, name)
    const { answer } = await local.dig(name)
    t.equal(
      answer
        .map(line => line.at(-1))
        .sort()
        .join(''),
      ranks.split(' ')[0],
      `DNS for ${name}`,
    )
  }
  t.equal(await ranksOf('web'), '12 4')
  await t.rejects(ranksOf('web.service.dc9.consul'), /No path to datacenter/)

  const Rules = 'service "web" { policy = "read" } node_prefix "" { policy = "read" }'
  await server.put(`/v1/acl/policy?token=${root}`, { Name: 'reader', Rules })
  await server.put(`/v1/acl/token?token=${root}`, { SecretID: reader, Policies: [{ Name: 'reader' }] })
  t.equal(await ranksOf('web', reader), '12 4')
  for (const name of ['near', 'rescue.query.consul'])
    t.equal(await ranksOf(name, reader).catch(({ status }: { status: number }) => (status === 403 ? '' : status)), '')
  await t.rejects(ranksOf('web', ''), { status: 403, message: /service "web"/ })

  const client = new Client({ address: local.url, token: reader })
  for (const host of ['v2.web.service.consul', 'blue.query.consul'])
    t.equal(await (await client.fetch(`http://${host}/`)).text(), 'GET / ')
  await server.put(`/v1/agent/check/fail/service:web1?token=${root}`, '')
  for (const host of ['v2.web.service.consul', 'blue.query.consul'])
    await until(`${host} has no instance`, () =>
      client.fetch(`http://${host}/`).then(
        () => false,
        ({ code }: { code: string }) => code === 'NO_INSTANCE',
      ),
    )

  await server.stop('SIGKILL')
  const source = new DestinationSource(new Agent(local.url, reader))
  const old = await until('the data is marked as old', async () => {
    const reply = await source.request('web', {})
    return reply.staleReason && reply
  })
  t.equal(old.body?.length, 2)
})

t.test('an agent without the endpoint gets the health query', async t => {
  const Nodes = ['passing', 'critical'].map((Status, Port) => ({
    Node: { Node: 'n1', Address: '::1' },
    Service: { ID: 'a', Address: '', Port },
    Checks: [{ Status }],
  }))
  const stub = await startApiStub(t, {
    'GET /v1/health/service/web': { body: Nodes },
    'GET /v1/health/service/my.app': { body: Nodes },
    'GET /v1/query/a.b/execute': { body: { Nodes } },
  })
  const source = new DestinationSource(new Agent(`127.0.0.1:${stub.port}`, undefined))
  for (const name of ['web', 'v1.2.web.service.dc2.consul', 'my.app', 'a.b.query.consul.'])
    t.match((await source.request(name, {})).body?.map(({ port }) => port).join(), /^0$/)
  await t.rejects(source.request('other', {}), /404/)
  await source.request('web', {})
  t.strictSame(
    stub.requests.map(line => line.replace('GET /v1/', '')),
    [
      'agent/dns/destinations/web',
      'health/service/web?stale=',
      'health/service/web?dc=dc2&stale=&tag=v1.2',
      'health/service/my.app?stale=',
      'query/a.b/execute?stale=',
      'health/service/other?stale=',
      'agent/dns/destinations/web',
      'health/service/web?stale=',
    ],
  )
})
