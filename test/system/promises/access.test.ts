// @requires coreutils
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { startAgent, writeConf, type AgentProcess } from '../../support/agent-process.js'
import { dig } from '../../support/dig.js'
import { muster } from '../../support/muster.js'
import { until } from '../../support/until.js'

const denying = { acl: { enabled: true, default_policy: 'deny' } }
const web = { service: { name: 'web', port: 80, check: { name: 'up', ttl: '1h', status: 'passing' } } }

const denials = (output: string): readonly string[] =>
  output.split('\n').filter(line => /refuses|refused|denied|ACL not found|lacks/i.test(line))

/** Triggers a full sync, which otherwise runs once a minute, and waits for it. */
async function forceFullSync(agent: AgentProcess, token: string): Promise<void> {
  const compared = (): number => agent.output().split('compared this node with the catalog').length
  const before = compared()
  // Changing an agent token triggers one.
  for (const secret of ['11111111-2222-3333-4444-555555555555', ''])
    await agent.api('/v1/agent/token/replication', {
      method: 'PUT',
      headers: { 'X-Consul-Token': token },
      body: JSON.stringify({ Token: secret }),
    })
  await until('a full sync has run', () => compared() > before)
}

t.test(
  'with default-deny ACLs the agent logs the rules that its tokens lack, and muster acl bootstrap grants them',
  async t => {
    const agent = await startAgent(t, { conf: { 'acl.json': denying, 'web.json': web }, flags: ['-log-level=debug'] })
    const listing = await agent.api('/v1/agent/services')
    t.equal(listing.status, 200)
    t.match(listing.headers.get('x-muster-hint'), 'service_prefix "" { policy = "read" }')
    await until('the log names the rule', () =>
      denials(agent.output()).some(line => /service \\?"web\\?" \{ policy = \\?"write/.test(line)),
    )
    t.equal((await dig(agent, 'web.service.consul')).status, 'NXDOMAIN')

    const { code, out } = await muster(['acl', 'bootstrap', '-format=json'], { agent })
    t.equal(code, 0)
    const { SecretID: token } = JSON.parse(out) as { readonly SecretID: string }
    const logOffset = agent.output().length
    await forceFullSync(agent, token)
    t.equal((await dig(agent, 'web.service.consul')).answer.length, 1, 'the service is synced and visible in DNS')
    await agent.api('/v1/agent/service/register', {
      method: 'PUT',
      headers: { 'X-Consul-Token': token },
      body: JSON.stringify({ Name: 'api', Port: 81 }),
    })
    await forceFullSync(agent, token)
    t.strictSame(denials(agent.output().slice(logOffset)), [])
    t.notMatch(agent.output(), 'corrected an entry', 'a denied sync is not logged as a correction')

    await agent.stop()
    const again = await agent.restart()
    await forceFullSync(again, token)
    t.equal((await dig(again, 'web.service.consul')).answer.length, 1)
    t.strictSame(denials(again.output()), [], "the agent's tokens survive a restart")
  },
)

t.test('watches, muster exec jobs and config-file services each use the ACL token configured for them', async t => {
  const management = '5c0b6b1e-1c0d-4f4e-9a52-6a0f5a3d0001'
  const acl = { ...denying.acl, tokens: { initial_management: management } }
  const agent = await startAgent(t, { conf: { 'acl.json': { acl, disable_remote_exec: false } } })
  const seen = (name: string): string => path.join(agent.directory, name)
  const watch = (name: string, token?: string) => ({
    type: 'nodes',
    args: ['sh', '-c', `cat > ${seen(name)}.new && mv ${seen(name)}.new ${seen(name)}`],
    ...(token !== undefined && { token }),
  })
  writeConf(path.join(agent.conf, 'watches.json'), { watches: [watch('with', management), watch('without')] })
  await until('both watch handlers have run', () => ['with', 'without'].every(name => fs.existsSync(seen(name))))
  t.match(fs.readFileSync(seen('with'), 'utf8'), '"Node":"n1"')
  t.equal(fs.readFileSync(seen('without'), 'utf8').trim(), '[]')

  const put = async (url: string, body: unknown): Promise<Readonly<Record<string, string>>> => {
    const headers = { 'X-Consul-Token': management }
    const response = await agent.api(url, { method: 'PUT', headers, body: JSON.stringify(body) })
    t.equal(response.status, 200, url)
    const text = await response.text()
    return text === '' ? {} : (JSON.parse(text) as Readonly<Record<string, string>>)
  }
  await put('/v1/acl/policy', { Name: 'jobs', Rules: 'key_prefix "_rexec/" { policy = "write" }' })
  const { SecretID: Token } = await put('/v1/acl/token', { Policies: [{ Name: 'jobs' }] })
  await put('/v1/agent/token/agent', { Token })
  t.match(await muster(['exec', `-token=${management}`, 'echo', 'done'], { agent }), { code: 0, out: 'done' })

  writeConf(path.join(agent.conf, 'web.json'), web)
  await until('the sync is denied', () => agent.output().includes('sync of local entries was denied by ACLs'))
  const { SecretID: ofFiles } = await put('/v1/acl/token', { ServiceIdentities: [{ ServiceName: 'web' }] })
  writeConf(path.join(agent.conf, 'tokens.json'), { acl: { tokens: { config_file_service_registration: ofFiles } } })
  await until('the service is synced with the token from the new file', async () => {
    const headers = { 'X-Consul-Token': management }
    return ((await (await agent.api('/v1/catalog/service/web', { headers })).json()) as readonly unknown[]).length === 1
  })
})
