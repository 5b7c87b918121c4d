import t from 'tap'
import type { DnsExplanation } from '../../src/cli/explain/explanation.js'
import { startAgent, writeConf, type AgentProcess } from '../support/agent-process.js'
import { coloredParts, withoutColors } from '../support/colors.js'
import { commandLine } from '../support/command-line.js'
import { dig } from '../support/dig.js'
import { muster } from '../support/muster.js'
import { until } from '../support/until.js'
import { startWebServer } from '../support/web-server.js'

const root = '10000000-0000-4000-8000-000000000001'

const explain = (agent: AgentProcess, name: string, token = '', ...flags: string[]) =>
  muster(['explain', name, ...flags], { agent, env: { CONSUL_HTTP_TOKEN: token } })

const explained = async (agent: AgentProcess, name: string, token = ''): Promise<DnsExplanation> =>
  JSON.parse((await explain(agent, name, token, '-format=json')).out) as DnsExplanation

const put = (agent: AgentProcess, url: string, body?: unknown): Promise<Response> =>
  agent.api(url, { method: 'PUT', body: JSON.stringify(body), headers: { 'x-consul-token': root } })

t.test('muster explain lists the same names and addresses as DNS, and why each other instance is excluded', async t => {
  const web = await startWebServer(t)
  const db = (n: number, status: string, more = {}) => ({
    name: 'db',
    id: `db${n}`,
    address: `10.0.0.${n}`,
    check: { ttl: '1h', status },
    ...more,
  })
  const services = [
    db(1, 'passing', {
      ports: [
        { name: 'sql', port: 5432, default: true },
        { name: 'stats', port: 9187 },
      ],
      tags_from_checks: { primary: { http: `http://127.0.0.1:${web.port}/`, interval: '1h' } },
    }),
    db(2, 'passing', { priority: 2, tags: ['Backup.EU'] }),
    db(3, 'critical'),
    db(4, 'warning'),
    db(5, 'passing'),
  ]
  const settings = { domain: 'test', dns_config: { only_passing: true } }
  const agent = await startAgent(t, {
    dev: true,
    shortPaths: true,
    conf: { 'db.json': { services, ...settings }, 'REVISION': '4f2a91c' },
  })
  await put(agent, '/v1/agent/service/maintenance/db5?enable=true&reason=new+disk')
  await put(agent, '/v1/catalog/register', {
    Node: 'outside',
    Address: '10.0.0.6',
    Service: { ID: 'db6', Service: 'db', Priority: 3 },
  })
  await until('the tag resolves in DNS', async () => (await dig(agent, 'primary.db.service.test')).answer.length > 0)

  const { Instances } = await explained(agent, 'DB')
  t.strictSame(Object.fromEntries(Instances.map(({ ID, Reasons }) => [ID, Reasons])), {
    db1: [],
    db2: [],
    db3: ['the check service:db3 is critical'],
    db4: ['the check service:db4 is warning, and dns_config.only_passing is set'],
    db5: ['the service is in maintenance: new disk'],
    db6: [],
  })
  const names = new Set(Instances.flatMap(({ Names }) => Names.map(({ Name }) => Name)))
  t.equal(names.size, 7)
  for (const name of names) {
    const having = Instances.flatMap(({ Address, Names }) =>
      Names.filter(one => one.Name === name).map(one => ({ ...one, Address })),
    )
    const addresses = (await dig(agent, name)).answer.map(record => record.split(' ')[4])
    t.strictSame(
      addresses.sort(),
      having.filter(one => one.InAddressAnswers).map(one => one.Address),
      name,
    )
    t.equal((await dig(agent, name, 'SRV')).answer.length, having.length, `${name} SRV`)
  }
  const { code, out } = await explain(agent, 'db')
  t.equal(code, 0)
  t.match(
    out,
    /^db.service.test is in DNS: 3 of 6 instances\n\ndb1 on n1 at 10.0.0.1:5432 is in DNS\n +Declared: +conf\/db.json:\d+\n +Synced: +yes/,
  )
  const colored = await commandLine(['explain', 'db'], { port: agent.http, color: true })
  const isIn = 'green: is in DNS'
  const isNotIn = 'red: is not in DNS'
  t.strictSame(coloredParts(colored.out), [isIn, isIn, isIn, isNotIn, isNotIn, isNotIn, isIn])
  t.equal(withoutColors(colored.out).replaceAll(/for \d+s/g, ''), out.replaceAll(/for \d+s/g, ''))
  t.match(out, /Tag checks: +primary is passing for \d+s: HTTP GET/)
  t.match(out, /Priority: +2\n.*\n +Names: +db.service.test \(SRV only.*\n +backup.eu.db.service.test\n/)
  t.match(out, /db6 on outside .*\n +Declared: +unknown \(no agent declares it.*\n +Synced: +unknown/)

  writeConf(`${agent.conf}/dbs.json`, { service: { name: 'dbs', prot: 1 } })
  await put(agent, '/v1/agent/reload')
  t.match(await explain(agent, 'dbs'), {
    code: 2,
    out: /not in DNS: neither[^]*Did you mean "db"[^]*dbs\.json:\d+:\d+ error unknown-key/,
  })
  t.notMatch(out, /Problems:/)
  t.match(
    (await explain(agent, 'db')).out,
    /Revision: +4f2a91c in conf\n +Problems: +conf\/dbs.json:\d+ is invalid\n +for the cause, run "muster doctor" on n1\n/,
  )
  for (const name of ['db.service.test', 'primary.db.service.dc1.test.', '_db._tcp.service.test'])
    t.match(await explain(agent, name), { code: 0, out: /^\S+\.test is in DNS: [13] of 6 instances/ })
  t.match(await muster(['explain'], { agent }), { code: 1, err: /exactly one service name/ })
  t.match(await muster(['plan', '-config-expand-env'], { agent }), { code: 1, err: /runs without -config-expand-env/ })
})

t.test("muster explain shows when ACLs block a service's catalog sync or hide it from the DNS token", async t => {
  const dns = '10000000-0000-4000-8000-000000000002'
  const reader = '10000000-0000-4000-8000-000000000003'
  const acl = { enabled: true, default_policy: 'deny', tokens: { initial_management: root, agent: root, dns } }
  const services = [{ name: 'web', token: root }, { name: 'denied' }]
  const declared = {
    prepared_queries: [{ name: 'q', token: '10000000-0000-4000-8000-000000000009', service: { service: 'web' } }],
    nodes: [{ name: 'rds', address: 'db.example.com' }],
  }
  const agent = await startAgent(t, { dev: true, conf: { 'agent.json': { acl, services, ...declared } } })
  const grant = async (SecretID: string, Name: string, Rules: string): Promise<void> => {
    await put(agent, '/v1/acl/policy', { Name, Rules })
    await put(agent, '/v1/acl/token', { SecretID, Policies: [{ Name }] })
  }
  t.match(await explain(agent, 'web', root), { code: 2, out: /Because: +the DNS token was deleted or has expired/ })
  await grant(dns, 'dns', 'service "web" { policy = "read" }')
  t.match(await explain(agent, 'web', root), {
    code: 2,
    out: /Because: +the DNS token lacks node:read on "n1"\n[^]*ACL: +denied for token \w/,
  })
  t.strictSame((await dig(agent, 'web.service.consul')).answer, [])
  await grant(reader, 'reader', 'service "web" { policy = "read" } node "n1" { policy = "read" }')
  await put(agent, '/v1/agent/token/dns', { Token: reader })
  const allowed = await explain(agent, 'web', root)
  t.match(allowed, { code: 0, out: /ACL: +allowed for token/ })
  t.notMatch(allowed.out, reader)
  t.equal((await dig(agent, 'web.service.consul')).answer.length, 1)
  t.match(await explain(agent, 'denied', root), {
    code: 2,
    out: /not in the catalog\n.*lacks service:read[^]*Synced: +no: .*service:write.*agent-tokens/,
  })
  const partial = '10000000-0000-4000-8000-000000000004'
  await grant(partial, 'partial', 'service "web" { policy = "read" }')
  for (const token of ['', partial]) {
    t.match(await explain(agent, 'web', token), {
      code: 1,
      out: /^web.service.consul may be in DNS \(unknown\): your token/,
    })
    t.equal((await explained(agent, 'web', token)).InDNS, null)
  }
  t.match(await explain(agent, 'web', reader), {
    code: 0,
    out: /requires agent:read[^]*Declared: +\S+agent.json[^]*ACL: +unknown[^]*Problems: +unknown \(the token lacks agent:read\)/,
  })
  t.match(await explain(agent, 'q.query', root), {
    code: 2,
    out: /^q.query.consul is not in DNS: .*the token of the prepared query[^]*Note: \S+agent.json:\d+ declared-unusable/,
  })
  await put(agent, '/v1/agent/token/dns', { Token: root })
  t.match(await explain(agent, 'rds.node', root), { code: 0, out: /Note: DNS returns only a CNAME .*"recursors"/ })
})
