// @requires own-network
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { problemText } from '../../../src/fleet/problem-texts.js'
import type { FleetStatus } from '../../../src/model/fleet-status.js'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { newCluster, startCluster } from '../../support/cluster.js'
import { commandLine } from '../../support/command-line.js'
import { until } from '../../support/until.js'
import { sendAsAgent } from '../../support/send-as-agent.js'

const root = '10000000-0000-4000-8000-000000000001'

const untilStatus = (agent: ClusterAgent, code: number, pattern: RegExp) =>
  until(`the status matches ${pattern}`, async () => {
    const result = await commandLine(['status', `-http-addr=${agent.url}`])
    if (result.code !== code || !pattern.test(result.out)) throw new Error(JSON.stringify(result))
    return result
  })

t.test('a broken file, a frozen agent and a dead server each appear on every agent, and go again', async t => {
  const cluster = await startCluster(t, { servers: 3, clients: 2, conf: { 'web.json': { service: { name: 'web' } } } })
  const [, , s3, c1, c2] = cluster.agents as [ClusterAgent, ClusterAgent, ClusterAgent, ClusterAgent, ClusterAgent]
  const untilFine = () => untilStatus(c2, 0, /3 of 3 are healthy.*5 alive.*every agent runs what its files say/s)
  await untilFine()
  c1.write('web.json', { service: { name: 'web', port: 'hunter2' } })
  for (const agent of cluster.agents) await untilStatus(agent, 2, /c1 +\S+web\.json:\d+ is invalid/)
  t.notMatch((await c2.cli('status', '-format=json')).out, 'hunter2')
  c1.write('web.json', { service: { name: 'web' } })
  await untilFine()

  c1.write('REVISION', 'aaa')
  t.match(await c2.cli('status', '-node=c1', '-revision=aaa', '-wait=2m'), { code: 0, out: /1 of 1 agents run aaa/ })
  await until('the change log has the revision', async () =>
    /c1 +deployed +revision aaa/.test((await c2.cli('changes')).out),
  )

  c1.pause()
  await untilStatus(c2, 2, /c1 +failed.*4 agents run what their files say, and 1 is unknown/s)
  c1.resume()
  await untilFine()

  await s3.crash()
  await untilStatus(c2, 2, /2 of 3 are healthy; one more failure stops writes\. s3 failed \d+s ago/)
  t.match((await c2.cli('doctor')).out, /^warning +servers: .* s3 failed/m)
  await s3.start()
  await untilFine()
})

t.test('a token sees the problems that the agent itself would show it, and reports only for its node', async t => {
  const cluster = newCluster(t)
  const tokens = { default: root, agent: root }
  const acl = { enabled: true, default_policy: 'deny', tokens }
  const serverConf = {
    'acl.json': { acl: { ...acl, tokens: { ...tokens, initial_management: root } } },
    'nodes.json': { nodes: [{ name: 'rds', address: 'db.example.com' }] },
  }
  const server = await (await cluster.add({ name: 's1', role: 'server', expect: 1, conf: serverConf })).start()
  const conf = {
    'acl.json': { acl, retry_join: [server.address], reject_api_overrides: false },
    'web.json': { service: { name: 'web' } },
    'db.json': { service: { name: 'db' } },
    'check.json': { check: { name: 'disk', ttl: '1h' } },
    'denied.json': { service: { name: 'denied', token: 'unknown' } },
  }
  const client = await (await cluster.add({ name: 'c1', role: 'client', conf })).start()
  await until('db is overridden', () => client.put('/v1/agent/service/deregister/db').then(() => true))
  await client.put('/v1/agent/check/deregister/disk')
  client.write('web.json', { service: { name: 'web', port: 'x' } })
  for (const pattern of [/is invalid/, /"disk" is overridden/, /ACLs deny/, /host name/])
    await untilStatus(server, 2, pattern)

  let policies = 0
  const tokenWith = async (Rules: string, more = {}): Promise<string> => {
    const Name = `p${policies++}`
    await server.put('/v1/acl/policy', { Name, Rules })
    return (JSON.parse(await server.put('/v1/acl/token', { Policies: [{ Name }], ...more })) as { SecretID: string })
      .SecretID
  }
  const views = new Set<string>()
  const services = ['key "x"', 'service "web"', 'service "db"', 'service "denied"', 'service_prefix ""']
  for (const rules of services.flatMap(one => [[one], [one, 'node "c1"'], [one, 'node "rds"']])) {
    const token = await tokenWith([...rules, 'agent_prefix ""'].map(one => `${one} { policy = "read" }`).join('\n'))
    const { Problems } = await client.get<FleetStatus>(`/v1/status/fleet?token=${token}`)
    views.add(Problems.map(({ Message }) => Message).join())
    for (const agent of [client, server]) {
      const own = await agent.get<{ Code: string; Subject: string }[]>(`/v1/agent/problems?token=${token}`)
      t.strictSame(
        Problems.flatMap(({ Nodes, Message }) => (Nodes.includes(agent.name) ? Message : [])).sort(),
        own.map(({ Code, Subject }) => problemText(Code, Subject)).sort(),
        `${agent.name}, with ${rules.join(' and ')}`,
      )
    }
  }
  t.ok(views.size >= 10, `${views.size} different views`)

  const post = (method: string, body: object, token: string) =>
    sendAsAgent(`${server.address}:8301`, 'POST', `/rpc/${method}`, { body, headers: { 'X-Consul-Token': token } })
  const { self } = JSON.parse((await post('join/hello', {}, '')).body) as { self: { id: string } }
  t.equal((await post('fleet/reports', { to: self.id, withClients: true }, root)).status, 403, 'only for servers')
  const bound = await tokenWith('node_prefix "" { policy = "write" }', {
    BoundNode: 'other',
  })
  const id = fs.readFileSync(path.join(client.dataDir, 'node-id'), 'utf8').trim()
  const problemReport = { problems: [{ code: 'forged', subject: '', age: 0, requires: [] }] }
  for (const name of ['c1', 'other']) {
    const info = { ...self, id, name, address: client.address, server: false }
    t.equal((await post('member/heartbeat', { info, problemReport }, bound)).status, 403, `as ${name}`)
    t.notMatch(JSON.stringify(await server.get('/v1/status/fleet')), 'forged')
  }
})
