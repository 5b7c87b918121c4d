import path from 'node:path'
import t from 'tap'
import { pickByWeight } from '../../src/cli/lookup/pick-by-weight.js'
import { startAgent, writeConf } from '../support/agent-process.js'
import { startApiStub } from '../support/api-stub.js'
import { commandLine } from '../support/command-line.js'
import { muster } from '../support/muster.js'
import { until } from '../support/until.js'

const ttl = (status: string) => ({ ttl: '1h', status })
const ports = [
  { name: 'http', port: 80, default: true },
  { name: 'Metrics', port: 90 },
]
const services = [
  { id: 'a', name: 'Web', ports, tags: ['V2'] },
  { id: 'b', name: 'web', address: '2001:db8::1', port: 81, weights: { warning: 0 }, check: ttl('warning') },
  { id: 'c', name: 'web', port: 82, check: ttl('critical') },
  { id: 'd', name: 'web', address: '192.0.2.4', port: 83, priority: 2 },
  { name: 'portless', address: '192.0.2.5', tagged_addresses: { lan_ipv4: { address: '192.0.2.6' } } },
  { name: 'named', address: 'db.example.com', port: 5432 },
]

void t.test('lookup prints the instances of the A and AAAA records', async t => {
  const agent = await startAgent(t, { conf: { 'services.json': { services } } })
  const lookup = (line: string) => muster(['lookup', ...line.split(' ')], { agent })
  await muster(['ready', '-wait=60s'], { agent })
  for (const [line, out] of Object.entries({
    'WEB': '127.0.0.1:80\n[2001:db8::1]:81\n',
    'web -one': '127.0.0.1:80\n',
    'web -tag=v2': '127.0.0.1:80\n',
    'v2.web.service.dc1.consul': '127.0.0.1:80\n',
    '-port=metrics web': '127.0.0.1:90\n',
    '-tag=v2 -port=metrics web': '127.0.0.1:90\n',
    'portless': '192.0.2.6\n',
    'named': 'db.example.com:5432\n',
  }))
    t.strictSame(await lookup(line), { code: 0, out, err: '' }, line)
  for (const [line, err] of Object.entries({
    'absent -wait=10ms': /found no instance of absent\.service\.consul[^]*muster explain/,
    'web.service.dc9.consul': /knows no datacenter "dc9", only dc1/,
    'web -port=admin': /found no instance/,
    'n1.node.consul -wait=1h': /not the DNS name of a service/,
    'v2.web -tag=v1': /plain service name/,
    'web -tag=': /-tag is empty/,
    'web -tag=v2 -tag=v1': /-tag/,
  }))
    t.match(await lookup(line), { code: 1, out: /^$/, err }, line)

  await muster(['maint', '-enable', '-service=a'], { agent })
  t.equal((await lookup('web -one')).out, '[2001:db8::1]:81\n', 'the last instance serves even with weight 0')
  writeConf(path.join(agent.conf, 'dns.json'), { dns_config: { only_passing: true } })
  await until('only the backup is left', async () => (await lookup('web')).out === '192.0.2.4:83\n')
})

void t.test('lookup reports that ACLs hide instances', async t => {
  const root = 'c0ffee00-0000-4000-8000-000000000001'
  const reader = 'c0ffee00-0000-4000-8000-000000000002'
  const acl = { enabled: true, default_policy: 'deny', tokens: { initial_management: root, agent: root, dns: root } }
  const agent = await startAgent(t, { conf: { 'agent.json': { acl } } })
  await muster(['ready', '-wait=60s'], { agent })
  const put = (target: string, body: object) =>
    agent.api(target, { method: 'PUT', headers: { 'X-Consul-Token': root }, body: JSON.stringify(body) })
  await put('/v1/acl/policy', { Name: 'a', Rules: 'node "a" { policy = "read" } service "web" { policy = "read" }' })
  await put('/v1/acl/token', { SecretID: reader, Policies: [{ Name: 'a' }] })
  await put('/v1/catalog/register', { Node: 'b', Address: '192.0.2.2', Service: { Service: 'web' } })
  const lookup = (...flags: string[]) => muster(['lookup', 'web', ...flags], { agent })
  t.match(await lookup(`-token=${reader}`), { code: 1, out: /^$/, err: /your token may not read[^]*node:read/ })
  await put('/v1/catalog/register', { Node: 'a', Address: '192.0.2.1', Service: { Service: 'web' } })
  t.strictSame(await lookup(`-token=${reader}`), {
    code: 0,
    out: '192.0.2.1\n',
    err: 'note: ACLs hide entries from this token\n',
  })
  t.strictSame(await lookup(), { code: 0, out: '192.0.2.1\n192.0.2.2\n', err: '' }, 'with the local credential')
  t.match(await lookup('-token=unknown', '-wait=1h'), { code: 1, err: /403/ })
})

const verdictWith = (...Instances: object[]) => ({ body: { Kind: 'service', Cause: '', AgeSeconds: 70, Instances } })

void t.test('lookup waits for the agent and for an instance, and notes old data', async t => {
  const responses = [{ status: 503 }, verdictWith(), verdictWith({ Endpoint: { Address: 'db', Port: 1, Weight: 1 } })]
  const { port } = await startApiStub(t, { 'GET /v1/agent/dns/verdict': () => responses.shift() ?? {} })
  t.strictSame(await commandLine(['lookup', '-wait=1h', 'db'], { port }), {
    code: 0,
    out: 'db:1\n',
    err: 'note: no server has confirmed these instances for 70s\n',
  })
})

void t.test('lookup rejects Consul and earlier releases without waiting', async t => {
  const consul = await startApiStub(t, { 'GET /v1/agent/self': { body: { Config: { Version: '1.21.0' } } } })
  const older = await startApiStub(t, { 'GET /v1/agent/dns/verdict': verdictWith({ Types: ['A'] }) })
  const args = ['lookup', '-wait=1h', 'db']
  t.match(await commandLine(args, { port: consul.port }), { code: 1, err: /it is Consul 1\.21\.0/ })
  t.match(await commandLine(args, { port: older.port }), { code: 1, err: /an earlier release/ })
})

void t.test('an instance is picked in proportion to its weight', async t => {
  const picks = (...weights: number[]) => {
    const items = weights.map((Weight, at) => ({ Weight, at }))
    return [0, 0.25, 0.5, 0.99].flatMap(drawn => pickByWeight(items, () => drawn)).map(({ at }) => at)
  }
  t.strictSame(picks(0, 3, 1, 0), [1, 1, 1, 2])
  t.strictSame(picks(0, 0), [0, 0, 1, 1])
})
