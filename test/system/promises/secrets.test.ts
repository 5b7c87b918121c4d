import fs from 'node:fs'
import path from 'node:path'
import { gunzipSync } from 'node:zlib'
import t from 'tap'
import { startAgent, writeConf } from '../../support/agent-process.js'
import { muster } from '../../support/muster.js'
import { unpackTar } from '../../support/unpack-tar.js'
import { startCommand } from '../../support/running-command.js'
import { until } from '../../support/until.js'

/** The prefix of every secret in this test, and of nothing else. */
const mark = '5ec2e700'
const secret = (position: number): string => `${mark}-0000-4000-8000-${String(position).padStart(12, '0')}`
const management = secret(1)

const tokens = {
  initial_management: management,
  agent_recovery: secret(2),
  default: secret(3),
  agent: secret(4),
  replication: secret(5),
  config_file_service_registration: secret(6),
  dns: secret(7),
}
const conf = {
  'acl.json': { acl: { enabled: true, default_policy: 'deny', enable_token_persistence: true, tokens } },
  'web.json': {
    service: { name: 'web', port: 80, token: secret(8), checks: [{ name: 'up', ttl: '1h', token: secret(9) }] },
    check: { name: 'disk', ttl: '1h', token: secret(10) },
    watches: [{ type: 'nodes', token: secret(11), args: ['true'] }],
  },
}
/** The same files with other tokens. `broken` has errors in and next to its tokens. */
const changed = {
  'acl.json': {
    acl: { ...conf['acl.json'].acl, tokens: { ...tokens, initial_management: secret(21), agent: secret(22) } },
  },
  'web.json': {
    service: { name: 'web', port: 81, token: secret(23), checks: [{ name: 'up', ttl: '1h', token: secret(24) }] },
    check: { name: 'disk', ttl: '1h', token: secret(25) },
    watches: [{ type: 'nodes', token: secret(26), args: ['false'] }],
  },
}
const broken = {
  'twice.json': { service: { name: 'web', port: 82, token: secret(31) } },
  'wrong.json': {
    service: { name: 'wrong', token: [secret(32)], tokn: secret(33) },
    acl_token: secret(34),
    acl: { tokens: { agnet: secret(35) } },
  },
  'cut.json': `{"service": {"name": "cut", "token": "${secret(36)}`,
}

t.test("no log, API response, CLI output or debug bundle contains an ACL token's secret", async t => {
  const agent = await startAgent(t, { conf, flags: ['-log-level=trace'] })
  const outputs: [string, string][] = []
  const record = (where: string, text: string): void => {
    outputs.push([where, text])
  }
  const request = async (url: string, init: RequestInit = {}): Promise<void> => {
    const response = await agent.api(url, { headers: { 'X-Consul-Token': management }, ...init })
    record(
      `${init.method ?? 'GET'} ${url.split('?')[0] ?? ''}`,
      `${JSON.stringify([...response.headers])}\n${await response.text()}`,
    )
  }
  const run = async (...args: string[]): Promise<void> => {
    const { out, err } = await muster(args, { agent, env: { CONSUL_HTTP_TOKEN: management } })
    record(`muster ${args[0] ?? ''}`, out + err)
  }
  const put = (body: unknown, token = management): RequestInit => ({
    method: 'PUT',
    headers: { 'X-Consul-Token': token },
    body: typeof body === 'string' ? body : JSON.stringify(body),
  })

  // Send tokens in every supported way, both valid and malformed.
  await request('/v1/agent/service/register', put({ Name: 'api', Port: 1, Token: secret(41), Check: { TTL: '1h' } }))
  await request('/v1/agent/check/register', put({ Name: 'beat', TTL: '1h', Token: secret(42) }))
  await request(`/v1/agent/services?token=${secret(43)}`, {})
  await request('/v1/kv/a', { headers: { Authorization: `Bearer ${secret(44)}` } })
  await request('/v1/agent/token/agent', put({ Token: secret(45) }))
  await request('/v1/agent/token/agent', put(`{"Token": "${secret(46)}`))
  await request('/v1/agent/token/agent', put({ Tokn: secret(47) }))
  await request('/v1/agent/service/register', put({ Name: 'no', Port: 1 }, secret(48)))
  await request('/v1/query', put({ Name: 'q', Token: secret(49), Service: { Service: 'web' } }))

  const readEndpoints = async (): Promise<void> => {
    for (const url of [
      '/v1/agent/self',
      '/v1/agent/config',
      '/v1/agent/plan',
      '/v1/agent/services',
      '/v1/agent/service/web',
      '/v1/agent/service/api',
      '/v1/agent/checks',
      '/v1/agent/metrics',
      '/v1/agent/host',
      '/v1/agent/members',
      '/v1/catalog/service/web',
      '/v1/health/service/web',
      '/v1/health/state/any',
      '/v1/catalog/node-services/n1',
    ])
      await request(url)
  }
  await readEndpoints()
  for (const [name, content] of Object.entries({ ...changed, ...broken }))
    writeConf(path.join(agent.conf, name), content)
  await run('plan')
  await run('plan', '-format=json')
  await run('reload')
  for (const format of ['text', 'json', 'github', 'sarif', 'junit'])
    await run('validate', `-format=${format}`, agent.conf)
  await readEndpoints()
  for (const name of Object.keys(broken)) fs.rmSync(path.join(agent.conf, name))
  await run('reload', '-format=json')
  for (const command of ['services', 'checks', 'info']) await run(command)
  await readEndpoints()

  const bundle = path.join(agent.directory, 'bundle')
  const debug = startCommand(t, agent, 'debug', `-token=${management}`, `-output=${bundle}`)
  await until('the first capture has started', () => debug.out().includes('Beginning capture interval'), 30_000)
  debug.child.kill('SIGINT')
  await debug.exited
  const files = unpackTar(gunzipSync(fs.readFileSync(`${bundle}.tar.gz`)))
  t.ok(files.length > 5)
  for (const { name, data } of files) record(`debug: ${name}`, data.toString())
  await agent.stop()
  const again = await agent.restart()
  await again.stop()
  record('the log', agent.output() + again.output())

  t.ok(outputs.find(([where]) => where === 'the log')?.[1].includes('compared this node'), 'the log has debug lines')
  const leaks = outputs.flatMap(([where, text]) =>
    [...text.matchAll(new RegExp(`.{0,80}${mark}.{0,40}`, 'g'))].map(([found]) => `${where}: ${found}`),
  )
  t.strictSame([...new Set(leaks)], [])
})
