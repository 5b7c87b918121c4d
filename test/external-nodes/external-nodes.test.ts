import { once } from 'node:events'
import https from 'node:https'
import type { AddressInfo } from 'node:net'
import path from 'node:path'
import t from 'tap'
import { startAgent, writeConf } from '../support/agent-process.js'
import { commandLine } from '../support/command-line.js'
import { digAt } from '../support/dig.js'
import { testCa } from '../support/test-ca.js'
import { until } from '../support/until.js'
import { startWebServer } from '../support/web-server.js'

const rds = '{ nodes: [{ name: "rds", address: "db.example.com", service: { name: "db", check: { ttl: "1h" } } }] }'

t.test('an external node takes TTL reports, is in DNS, and shows its origin', async t => {
  const web = await startWebServer(t)
  const agent = await startAgent(t, { conf: { 'nodes.json5': rds } })
  const put = async (target: string, body?: object) =>
    (await agent.api(target, { method: 'PUT', body: JSON.stringify(body ?? {}) })).status
  const cli = async (...args: string[]) => (await commandLine([...args, `-http-addr=127.0.0.1:${agent.http}`])).out
  const answers = async () => JSON.stringify((await digAt('127.0.0.1', agent.dns, 'db.service.consul')).answer)

  await until('the node is written', async () => (await cli('catalog', 'nodes')).includes('rds'))
  t.equal(await answers(), '[]')
  for (const [target, status] of [
    ['pass/service:db?node=rds&note=fine', 200],
    ['pass/other?node=rds', 404],
    ['pass/service:db?node=other', 404],
  ] as const)
    t.equal(await put(`/v1/agent/check/${target}`), status, target)
  t.match(await answers(), /CNAME.*db\.example\.com/)
  t.match(await cli('explain', 'db'), /is in DNS[^]*Declared: +\S*nodes.json5:1\n[^]*passing.*checked by \S+: fine/)
  t.match(await cli('catalog', 'nodes', '-detailed'), /^rds .*nodes.json5:1$/m)

  const Check = { Name: 'up', Definition: { HTTP: `http://127.0.0.1:${web.port}/` } }
  await put('/v1/catalog/register', { Node: 'esm', Address: '127.0.0.1', NodeMeta: { 'external-node': 'true' }, Check })
  writeConf(path.join(agent.conf, 'nodes.json5'), `\n${rds}`)
  writeConf(path.join(agent.conf, 'esm.json'), { external_nodes: { run_catalog_checks: true } })
  await until('the origin has moved', async () => (await cli('explain', 'db')).includes('nodes.json5:2'))
  await until('the setting applies', async () =>
    (await (await agent.api('/v1/health/node/esm')).text()).includes('passing'),
  )
})

t.test("the checks of an external node use the agent's TLS settings, and mask its secrets", async t => {
  const authority = testCa()
  const server = https.createServer(authority.sign('db', 30, ['127.0.0.1']), (request, response) =>
    response.end(`hello ${request.headers.authorization ?? ''}`),
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.teardown(() => server.close())
  const http = `https://127.0.0.1:${(server.address() as AddressInfo).port}/`
  const check = { id: 'up', http, tls_server_name: 'db', header: { Authorization: ['${DB_TOKEN}'] }, interval: '1h' }
  const conf = {
    'ca.pem': authority.ca,
    'tls.json': { ca_file: 'conf/ca.pem', enable_agent_tls_for_checks: true },
    'nodes.json': { nodes: [{ name: 'rds', address: '127.0.0.1', check }] },
  }
  const env = { DB_TOKEN: 'hunter2-xyzzy' }
  const agent = await startAgent(t, { conf, env, shortPaths: true, flags: ['-config-expand-env'] })
  const health = await until('the check has run', async () => {
    const text = await (await agent.api('/v1/health/node/rds')).text()
    return text.includes('checked by') && text
  })
  t.match(health, /"passing".*hello/)
  t.notMatch(health, /hunter2/)
})

t.test('a TTL report needs node:write on the name as it is declared, however the request spells it', async t => {
  const root = '11111111-1111-4111-8111-111111111111'
  const acl = { enabled: true, default_policy: 'deny', tokens: { initial_management: root, agent: root } }
  const nodes = [{ name: 'rds', address: '127.0.0.1', check: { name: 'up', ttl: '1h' } }]
  const agent = await startAgent(t, { conf: { 'agent.json': { acl, nodes } } })
  await until('the agent is ready', async () => (await agent.api('/v1/agent/ready')).ok)
  const put = (target: string, token: string, body = {}) =>
    agent.api(`/v1/${target}`, { method: 'PUT', headers: { 'X-Consul-Token': token }, body: JSON.stringify(body) })
  const Rules = 'node_prefix "" { policy = "write" } node "rds" { policy = "deny" }'
  await put('acl/policy', root, { Name: 'others', Rules })
  const created = await put('acl/token', root, { Policies: [{ Name: 'others' }] })
  const { SecretID } = (await created.json()) as { SecretID: string }
  for (const [token, status] of [
    [SecretID, 403],
    [root, 200],
  ] as const)
    t.equal((await put('agent/check/pass/up?node=RDS', token)).status, status)
})
