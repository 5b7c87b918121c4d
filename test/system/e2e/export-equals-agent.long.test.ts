import t from 'tap'
import { sameData } from '../../../src/lib/data/plain-data.js'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { newCluster } from '../../support/cluster.js'
import { consulProgram, withoutConsul } from '../../support/consul.js'
import { until } from '../../support/until.js'

t.setTimeout(600_000)

/** The differences that docs/reference/migration.md lists, and the fields that differ between any two nodes. */
const ignored = new Set([
  'CreateIndex',
  'ModifyIndex',
  'Output',
  'Type',
  'Interval',
  'Timeout',
  'muster-cluster-id',
  'consul-network-segment',
  'consul-version',
])

/** What Consul reports about a machine, without its name and address. */
async function describe(consul: ClusterAgent, { name, address }: ClusterAgent): Promise<unknown> {
  const ofNode = ['catalog/node', 'catalog/node-services', 'health/node', 'internal/ui/node'].map(
    path => `${path}/${name}?`,
  )
  const ofService = ['catalog/service', 'health/service', 'health/checks'].flatMap(path => [
    `${path}/web?`,
    `${path}/shop?`,
  ])
  const paths = [
    ...ofNode,
    ...ofService,
    'catalog/nodes?',
    'catalog/services?',
    'health/state/any?',
    'health/state/critical?',
    'health/service/web?passing&tag=b',
  ]
  const responses = await Promise.all(
    paths.map(async path => [path, await consul.get(`/v1/${path}&node-meta=machine:${name}`)]),
  )
  const text = JSON.stringify(Object.fromEntries(responses))
    .replaceAll(name, 'NAME')
    .replaceAll(address, 'ADDRESS')
    .replace(/"ID":"[\da-f-]{36}"/g, '"ID":""')
    .replaceAll('"musterHealth","Name":"muster Agent Status"', '"serfHealth","Name":"Serf Health Status"')
  const byText = (a: unknown, b: unknown) => JSON.stringify(a).localeCompare(JSON.stringify(b))
  // Consul orders checks by ID, and the tags in its list of services at random.
  const isUnordered = (key: string) => /^(?:Checks|web|shop|health\/.*)$/.test(key)
  return JSON.parse(text, (key, value: unknown) =>
    ignored.has(key) ? undefined : Array.isArray(value) && isUnordered(key) ? value.sort(byText) : value,
  )
}

void t.test('a copy equals what a Consul agent with the same services writes', { skip: withoutConsul }, async t => {
  const cluster = newCluster(t)
  const command = [consulProgram ?? ''] as const
  const start = async (options: Parameters<typeof cluster.add>[0], settings: object) => {
    const conf = {
      'a.json': { disable_update_check: true, node_meta: { machine: options.name }, retry_interval: '1s', ...settings },
    }
    return (await cluster.add({ ...options, conf })).start()
  }
  const consul = await start({ name: 'old-1', role: 'server', expect: 1, command }, {})
  const server = await start(
    { name: 's1', role: 'server', expect: 1 },
    { mirror: { address: consul.url, export: true } },
  )
  const real = await start({ name: 'real', role: 'client', command }, { retry_join: [consul.address] })
  const copy = await start({ name: 'copy', role: 'client' }, { retry_join: [server.address] })
  await until('both machines are in Consul', async () => (await consul.get<[]>('/v1/catalog/nodes')).length > 3)

  const check = (CheckID: string, more = {}) => ({ CheckID, Name: CheckID, TTL: '1h', Status: 'passing', ...more })
  const register = 'service/register?replace-existing-checks'
  const web = { ID: 'web-1', Name: 'web', Port: 80, Checks: [check('up')] }
  const TaggedAddresses = { wan: { Address: '198.51.100.1', Port: 443 } }
  const steps: readonly (readonly [string, string, object?])[] = [
    ['a service', register, web],
    ['tags', register, { ...web, Tags: ['b', 'a'] }],
    [
      'other tags, metadata and weights',
      register,
      { ...web, Tags: ['b'], Meta: { v: '1' }, Weights: { Passing: 5, Warning: 0 } },
    ],
    ['addresses', register, { ...web, Address: '192.0.2.5', TaggedAddresses }],
    ['a port', register, { ...web, Address: '192.0.2.5', TaggedAddresses, Port: 81 }],
    ['other checks', register, { ...web, Tags: ['b'], Checks: [check('ready', { Notes: 'text' }), check('live')] }],
    ['a warning', 'check/warn/live'],
    ['a failure', 'check/fail/ready'],
    ['a removed check', 'check/deregister/ready'],
    ['a node check', 'check/register', { Name: 'disk', TTL: '1h' }],
    ['maintenance of the service', 'service/maintenance/web-1?enable=true&reason=deploy'],
    ['its end', 'service/maintenance/web-1?enable=false'],
    ['maintenance of the node', 'maintenance?enable=true'],
    ['its end', 'maintenance?enable=false'],
    ['a new name', register, { ...web, Name: 'shop' }],
    ['a second instance', register, { ID: 'web-2', Name: 'web', EnableTagOverride: true, Checks: [check('two')] }],
    ['a removed service', 'service/deregister/web-1'],
  ]
  for (const [title, path, body] of steps) {
    const before = await describe(consul, real)
    for (const agent of [real, copy]) await agent.put(`/v1/agent/${path}`, body)
    await until('the Consul agent has synced', async () => !sameData(await describe(consul, real), before))
    const both = () => Promise.all([describe(consul, copy), describe(consul, real)])
    await until(title, async () => sameData(...(await both())), 15_000).catch(() => undefined)
    t.strictSame(...(await both()), title)
  }
  t.notMatch(JSON.stringify(await server.get('/v1/agent/problems')), /export-|mirror-/)
  t.strictSame(
    (await server.get<{ Node: string }[]>('/v1/catalog/service/consul')).map(({ Node }) => Node),
    ['s1'],
  )

  const statuses = async () =>
    (await consul.get<{ Status: string }[]>('/v1/health/checks/web?node-meta=machine:copy'))
      .map(one => one.Status)
      .join()
  await consul.put('/v1/catalog/register', { Node: 'copy', Address: copy.address })
  await until('the metadata that a registration has replaced is back', async () => (await statuses()) === 'passing')

  await consul.put('/v1/kv/color', 'old')
  const snapshot = await (await consul.api('/v1/snapshot')).arrayBuffer()
  await consul.put('/v1/kv/color', 'new')
  await copy.put('/v1/agent/check/warn/two')
  const state = async () => `${await statuses()} ${await (await server.api('/v1/kv/color?raw')).text()}`
  await until('both changes have arrived', async () => (await state()) === 'warning new')
  t.ok((await consul.api('/v1/snapshot', { method: 'PUT', body: snapshot })).ok)
  await until(
    'the restore is noticed before a blocking query ends',
    async () => (await state()) === 'warning old',
    45_000,
  )

  await copy.crash()
  await until('the service check of the dead machine fails', async () => (await statuses()) === 'critical')
  await copy.start()
  await until('the agent accepts a result', () => copy.put('/v1/agent/check/pass/two').then(() => true))
  await until('it passes again', async () => (await statuses()) === 'passing')
})
