import { createHash } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { type Manifest, maxManifestBytes } from '../../../src/model/manifest.js'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { newCluster } from '../../support/cluster.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

const root = '10000000-0000-4000-8000-000000000001'
const deployer = '10000000-0000-4000-8000-000000000002'
const reader = '10000000-0000-4000-8000-000000000003'
const withoutClient = '10000000-0000-4000-8000-000000000004'

const acl = { enabled: true, default_policy: 'deny', tokens: { initial_management: root, agent: root } }

async function request(agent: ClusterAgent, node: string, token = '') {
  const response = await agent.api(`/v1/status/manifest/${node}`, { headers: { 'x-consul-token': token } })
  return { status: response.status, text: await response.text() }
}

async function createToken(server: ClusterAgent, SecretID: string, Rules: string): Promise<void> {
  await server.put(`/v1/acl/policy?token=${root}`, { Name: SecretID, Rules })
  await server.put(`/v1/acl/token?token=${root}`, { SecretID, Policies: [{ Name: SecretID }] })
}

const dnsAt = (address: string) => ({
  'domain': ['consul'],
  'alt_domain': [],
  'datacenter': ['dc1'],
  'addresses.dns': [address],
  'ports.dns': ['8600'],
  'recursors': [],
})

const manifestOf = (Directory: string, Host: string, address: string) => ({
  Directory,
  Host,
  LoadsCommon: false,
  Revision: `of ${Host}`,
  Files: [{ Path: `hosts/${Host}/a.json`, Executable: false, Hash: createHash('sha256').update('{}').digest('hex') }],
  DNS: { Running: dnsAt(address), AfterRestart: dnsAt(address) },
})

const hostFiles = (host: string) => ({ 'a.json': '{}', 'REVISION': `of ${host}\n` })

void t.test('with ACLs, any agent returns the manifest of any node to a token that may deploy', async t => {
  const cluster = newCluster(t)
  const target = temporaryDirectory(t, { hosts: { s1: hostFiles('s1'), s2: hostFiles('s2'), c1: hostFiles('c1') } })
  const conf = { 'acl.json': { acl } }
  const s1 = await cluster.add({ name: 's1', role: 'server', expect: 2, conf })
  await cluster.add({ name: 's2', role: 'server', expect: 2, conf })
  const c1 = await cluster.add({ name: 'c1', role: 'client', conf })
  for (const agent of cluster.agents)
    agent.flags = [`-retry-join=${s1.address}`, '-retry-interval=1s', `-config-dir=${target}/hosts/${agent.name}`]
  await Promise.all(cluster.agents.map(agent => agent.start()))
  for (const agent of cluster.agents)
    for (const { name } of cluster.agents)
      await until(`${agent.name} reaches ${name}`, async () => (await request(agent, name, root)).status === 200)
  const readAgents = 'agent_prefix "" { policy = "read" }'
  const mayDeploy = `${readAgents} key "muster/deploy/.lock" { policy = "write" }`
  await createToken(s1, deployer, mayDeploy)
  await createToken(s1, withoutClient, `${mayDeploy} agent "c1" { policy = "deny" }`)
  await createToken(s1, reader, `${readAgents} key_prefix "" { policy = "read" }`)

  for (const agent of cluster.agents)
    for (const { name, address } of cluster.agents) {
      const { text } = await request(agent, name.toUpperCase(), deployer)
      t.equal(text, JSON.stringify(manifestOf(target, name, address)), `${name} through ${agent.name}`)
      for (const token of [reader, '']) t.match(await request(agent, name, token), { status: 403 })
    }
  for (const node of ['c1', 'C1']) t.match(await request(s1, node, withoutClient), { status: 403 }, node)
  t.match(await request(c1, 'nobody', deployer), { status: 404 })

  const large = path.join(target, 'hosts/c1/large.tmpl')
  fs.writeFileSync(large, '')
  fs.truncateSync(large, maxManifestBytes + 1)
  t.match(await request(s1, 'c1', deployer), { status: 500, text: /too large for a manifest/ })

  c1.pause()
  const startedAt = performance.now()
  t.match(await request(s1, 'c1', deployer), { status: 503 })
  t.ok(performance.now() - startedAt < 19_000, 'a frozen agent does not get the time of a scan')

  await c1.stop('SIGKILL')
  t.match(await request(s1, 'c1', deployer), { status: 503, text: /"c1" (cannot be reached|is not running)/ })
})

void t.test('a single server without ACLs returns its manifest', async t => {
  const target = temporaryDirectory(t, { hosts: { s1: hostFiles('s1') } })
  const flags = [`-config-dir=${target}/hosts/s1`]
  const server = await newCluster(t).add({ name: 's1', role: 'unconfigured', flags })
  await server.start()
  t.strictSame(await server.get('/v1/status/manifest/s1'), manifestOf(target, 's1', server.address))
  server.write('dns.json', { alt_domain: 'lan', addresses: { dns: '127.0.0.1 ::1' } })
  const { DNS } = await until('the change is loaded', async () => {
    const manifest = await server.get<Manifest>('/v1/status/manifest/s1')
    return manifest.DNS.AfterRestart.alt_domain?.length === 1 && manifest
  })
  const Running = dnsAt(server.address)
  t.strictSame(DNS, {
    Running,
    AfterRestart: { ...Running, 'alt_domain': ['lan'], 'addresses.dns': ['127.0.0.1', '::1'] },
  })
})
