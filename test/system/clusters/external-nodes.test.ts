import t from 'tap'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { newCluster } from '../../support/cluster.js'
import { testKeys } from '../../support/identity.js'
import { until } from '../../support/until.js'
import { startWebServer } from '../../support/web-server.js'

const root = '10000000-0000-4000-8000-000000000001'
const reporter = '10000000-0000-4000-8000-000000000002'

interface CheckRow {
  readonly CheckID: string
  readonly Status: string
  readonly Output: string
  readonly StatusSince: string
}

const checksOf = (agent: ClusterAgent, node: string) => agent.get<CheckRow[]>(`/v1/health/node/${node}?token=${root}`)

const report = async (agent: ClusterAgent, token: string, id = 'service:job'): Promise<number> =>
  (await agent.api(`/v1/agent/check/pass/${id}?node=rds&token=${token}`, { method: 'PUT' })).status

t.test('external nodes stay healthy through leader changes of a secured cluster', async t => {
  const web = await startWebServer(t)
  const url = `http://127.0.0.1:${web.port}/`
  const acl = { enabled: true, default_policy: 'deny', tokens: { initial_management: root, agent: root, dns: root } }
  const conf = { 'a.json': { acl, encrypt: testKeys.one, external_nodes: { run_catalog_checks: true } } }
  const cluster = newCluster(t)
  for (const name of ['s1', 's2', 's3']) await cluster.add({ name, role: 'server', expect: 3, conf })
  const client = await cluster.add({ name: 'c1', role: 'client', conf })
  for (const agent of cluster.agents)
    agent.flags = [...cluster.servers.map(({ address }) => `-retry-join=${address}`), '-retry-interval=1s']
  await Promise.all(cluster.agents.map(agent => agent.start()))
  await until(
    'all agents have joined',
    async () => (await client.get<[]>(`/v1/catalog/nodes?token=${root}`)).length > 3,
  )
  const put = (path: string, body: object) => client.put(`/v1/${path}?token=${root}`, body)
  const services = [
    { name: 'db', port: 5432, check: { http: url, interval: '1s', timeout: '2s' } },
    // The second check changes the generated ID of the first, and the reports go to the ID without a number.
    { name: 'job', checks: [{ ttl: '8s' }, { id: 'second', http: url, interval: '1h', status: 'passing' }] },
  ]
  for (const server of cluster.servers)
    server.write('nodes.json', { nodes: [{ name: 'rds', address: 'db.example.com', services }] })
  await put('acl/policy', { Name: 'job', Rules: 'service "job" { policy = "write" }' })
  await put('acl/token', { SecretID: reporter, Policies: [{ Name: 'job' }] })
  const Check = { Name: 'up', Definition: { HTTP: url, Interval: '1s' } }
  await put('catalog/register', { Node: 'esm', Address: '192.0.2.1', NodeMeta: { 'external-node': 'true' }, Check })

  await until('the leader runs the TTL check', async () => (await report(client, reporter)) === 200)
  for (const agent of cluster.agents)
    t.strictSame(
      [await report(agent, reporter), await report(agent, ''), await report(agent, root, 'service:db')],
      [200, 403, 404],
      `TTL reports through ${agent.name}`,
    )
  const reports = setInterval(() => void report(client, reporter).catch(() => undefined), 500)
  t.teardown(() => {
    clearInterval(reports)
  })
  const all = async () => [...(await checksOf(client, 'rds')), ...(await checksOf(client, 'esm'))]
  const history = async () => (await all()).map(one => `${one.CheckID} ${one.Status} ${one.StatusSince}`)
  await until('all checks pass', async () => (await all()).every(({ Status }) => Status === 'passing'))
  const healthy = await history()
  await until('DNS has the CNAME', async () =>
    JSON.stringify((await client.dig('db.service.consul')).answer).includes('db.example.com'),
  )
  t.match((await client.cli('explain', `-token=${root}`, 'db')).out, /is in DNS[^]*Declared: +\S*nodes.json:\d+\n/)
  const rejected = await client.api(`/v1/catalog/deregister?token=${root}`, { method: 'PUT', body: '{"Node":"rds"}' })
  t.match([rejected.status, await rejected.text()], [409, /declared at .*nodes.json:\d+/])

  const furtherRuns = (count: number) => {
    const { requests } = web
    return until('the checks go on', () => web.requests >= requests + count)
  }
  const frozen = await cluster.leader()
  frozen.pause()
  await cluster.leader(cluster.servers.filter(one => one !== frozen))
  await furtherRuns(24)
  frozen.resume()
  await furtherRuns(10)
  t.strictSame(await until('the checks are read', history), healthy, 'a frozen leader changes nothing')

  const crashed = await cluster.leader()
  await crashed.crash()
  const leader = await cluster.leader()
  await furtherRuns(24)
  t.strictSame(await until('the checks are read', history), healthy, 'a new leader changes nothing')
  web.status = 500
  const isFailing = ({ Status, Output }: CheckRow) =>
    Status === 'critical' && Output.startsWith(`checked by ${leader.name}: `)
  t.ok(await until('both HTTP checks fail', async () => (await all()).filter(isFailing).length === 2))
  await until('DNS drops the service', async () => (await client.dig('db.service.consul')).answer.length === 0)
})
