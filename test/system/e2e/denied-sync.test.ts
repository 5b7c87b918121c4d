import path from 'node:path'
import t from 'tap'
import { startAgent, writeConf } from '../../support/agent-process.js'
import { muster } from '../../support/muster.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

const root = 'c0ffee00-0000-4000-8000-000000000001'
const monitor = 'c0ffee00-0000-4000-8000-000000000002'

void t.test('the CLI and metrics report a service sync that ACLs deny; acl agent-tokens fixes it', async t => {
  const acl = { enabled: true, default_policy: 'deny', tokens: { initial_management: root } }
  const agent = await startAgent(t, { conf: { 'agent.json': { acl }, 'web.json': { service: { name: 'web' } } } })
  const run = (...args: string[]) => muster(args, { agent, env: { CONSUL_HTTP_TOKEN: root } })
  const api = async (target: string, token = root, body?: unknown): Promise<string> => {
    const request = body === undefined ? {} : { method: 'PUT', body: JSON.stringify(body) }
    return (await agent.api(target, { headers: { 'X-Consul-Token': token }, ...request })).text()
  }
  const dns = async (name: string): Promise<unknown> =>
    (JSON.parse(await api(`/v1/internal/ui/dns?name=${name}&type=A`)) as { Code: unknown }).Code
  const named = /service "web" \(.*web.json:\d\) .* requires service:write on "web".*\n.*muster acl agent-tokens/
  t.match(await run('reload'), { code: 1, err: named })
  t.match(await run('services', 'list'), { code: 0, out: /web .* denied /, err: named })
  t.match(await run('doctor'), { code: 1, out: named })
  t.match((await muster(['doctor', '-token='], { agent })).out, 'sync: this token cannot see')
  t.match(await run('ready'), { code: 0, err: named })
  t.match(
    await api('/metrics'),
    'consul_sync_denied{kind="service",id="web",service="web",permission="service:write on \\"web\\"",fix="muster acl agent-tokens"} 1',
  )
  await api('/v1/acl/policy', root, { Name: 'monitor', Rules: 'agent_prefix "" { policy = "read" }' })
  await api('/v1/acl/token', root, { SecretID: monitor, Policies: [{ Name: 'monitor' }] })
  for (const target of ['/metrics', '/v1/agent/metrics', '/v1/agent/sync'])
    t.notMatch(await api(target, monitor), '"web"', `${target} hides a service that the token cannot read`)

  const snapshot = path.join(temporaryDirectory(t), 'before.snap')
  t.match(await run('snapshot', 'save', snapshot), { code: 0 })
  t.match(await run('acl', 'agent-tokens'), { code: 0 })
  writeConf(path.join(agent.conf, 'later.json'), { service: { name: 'Added-Later' } })
  t.strictSame((await run('reload')).err, '')
  t.equal(await dns('added-later.service.consul'), 'NOERROR', 'a file that is added later is registered')
  t.equal(await dns('absent.service.consul'), 'NXDOMAIN')

  await api('/v1/acl/token', root, { Description: 'newer' })
  const { AccessorID: revoked } = JSON.parse(await api('/v1/acl/token/self', monitor)) as { AccessorID: string }
  await run('acl', 'token', 'delete', `-id=${revoked}`)
  await run('acl', 'policy', 'update', '-name=monitor', '-rules=operator = "read"')
  t.match(await run('snapshot', 'restore', snapshot), { code: 0, err: 'join tokens stay as they are now' })
  t.equal(await api('/v1/acl/token/self', monitor), 'ACL not found')
  t.match(await run('snapshot', 'restore', '-acl', snapshot), {
    code: 0,
    err: new RegExp(`valid again: ${revoked}.*\\n.*newer.*\\n.*undone changes to policy monitor;`),
  })
  t.equal(await dns('web.service.consul'), 'NOERROR', "a restore retains the agent's tokens")
  const problems = await api('/v1/agent/problems', monitor)
  t.strictSame(
    [problems.includes('acl-tokens-revived'), problems.includes(revoked)],
    [true, false],
    'IDs need acl:read',
  )

  const tokens = JSON.parse(await api('/v1/acl/tokens')) as readonly { AccessorID: string; Description: string }[]
  for (const { AccessorID, Description } of tokens)
    if (Description.startsWith('DNS of')) await run('acl', 'token', 'delete', `-id=${AccessorID}`)
  for (const name of ['web.service', 'absent.service', 'absent.node', 'absent.query'])
    t.equal(await dns(`${name}.consul`), 'SERVFAIL', `${name} with a deleted DNS token`)
  await run('acl', 'agent-tokens')
  await until('the service resolves again', async () => (await dns('web.service.consul')) === 'NOERROR')
  await run('acl', 'agent-tokens')
  t.equal((await api('/v1/acl/tokens')).match(/muster acl agent-tokens/g)?.length, 3, 'replaced tokens are deleted')
})

void t.test('the single server of a secondary datacenter lists a failing ACL replication as a problem', async t => {
  const acl = { enabled: true, tokens: { replication: monitor, agent_recovery: root } }
  const agent = await startAgent(t, { conf: { 'agent.json': { datacenter: 'dc2', primary_datacenter: 'dc1', acl } } })
  const problems = async () => (await agent.api(`/v1/agent/problems?token=${root}`)).text()
  t.ok(await until('it is listed', async () => (await problems()).includes('acl-replication-failing')))
})
