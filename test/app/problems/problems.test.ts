// @requires coreutils
import { once } from 'node:events'
import fs from 'node:fs'
import type { AddressInfo } from 'node:net'
import path from 'node:path'
import tls from 'node:tls'
import t from 'tap'
import { startAgent, writeConf, type AgentProcess } from '../../support/agent-process.js'
import { testCa, writePem } from '../../support/test-ca.js'
import { muster } from '../../support/muster.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'
import { startBrowser } from '../../ui/support/browser.js'

const root = '11111111-2222-4333-8444-555555555555'
const reader = '11111111-2222-4333-8444-666666666666'

type Problems = readonly Record<'Code' | 'Subject' | 'Cause' | 'Remedy', string>[]
const freePorts = ['-serf-lan-port=0', '-serf-wan-port=0']

const get = async (agent: AgentProcess, target: string, token = root) =>
  (await agent.api(target, { headers: { 'x-consul-token': token } })).text()
const problemsOf = async (agent: AgentProcess, token?: string) =>
  JSON.parse(await get(agent, '/v1/agent/problems', token)) as Problems
const untilCodes = (agent: AgentProcess, ...codes: readonly string[]) =>
  until(`the problems are ${codes.join()}`, async () => {
    const problems = await problemsOf(agent)
    if (problems.map(({ Code }) => Code).join() !== codes.join()) throw new Error(JSON.stringify(problems))
    return problems
  })

void t.test('the API, CLI, web UI, metrics and systemd status list the same agent problems until fixed', async t => {
  const folder = temporaryDirectory(t)
  const notified = path.join(folder, 'notified')
  const blocker = path.join(folder, 'blocker')
  fs.writeFileSync(path.join(folder, 'systemd-notify'), `#!/bin/sh\necho "$*" >> ${notified}\n`, { mode: 0o755 })
  fs.writeFileSync(blocker, '')
  const destination = path.join(blocker, 'lb.cfg')
  const agent = await startAgent(t, {
    conf: { 'lb.json': { template: { contents: 'x', destination } } },
    env: { PATH: `${folder}:${process.env.PATH ?? ''}`, NOTIFY_SOCKET: '/run/manager' },
    flags: ['-ui'],
  })
  const file = (name: string) => path.join(agent.directory, 'conf', name)
  writeConf(file('settings.json'), { domain: 'example' })
  writeConf(file('web.json'), { service: { name: 'web', prot: 80 } })
  t.match(await untilCodes(agent, 'config-error', 'template-failed', 'restart-required'), [
    { Severity: 'error', Subject: `${file('web.json')}:4`, Cause: /"prot"/, Remedy: /"port"/, Line: 4 },
    { Severity: 'error', Subject: destination, Cause: /ENOTDIR|EEXIST/, Remedy: /lb\.json:\d/ },
    { Severity: 'warning', Subject: 'domain', Cause: /specifies "example/ },
  ])

  const doctor = await muster(['doctor', file('')], { agent })
  t.match(doctor, { code: 1, out: /^bad +template: \S+lb\.cfg: .* \[template-failed\]$/m })
  t.match(await get(agent, '/metrics'), /^consul_problems\{code="template-failed",severity="error"\} 1$/m)
  const status = () => fs.readFileSync(notified, 'utf8').trimEnd().split('\n').at(-1)
  await until('systemd shows the problems', () => status()?.includes('config-error, template-failed, restart-required'))
  const page = await (await startBrowser(t)).newPage()
  page.setDefaultTimeout(120_000)
  await page.goto(`http://127.0.0.1:${agent.http}/ui/`)
  await page.getByRole('link', { name: /The template for .*lb\.cfg fails/ }).waitFor()

  for (const one of [blocker, file('settings.json'), file('web.json')]) fs.rmSync(one)
  await untilCodes(agent)
  t.notMatch(await get(agent, '/metrics'), /^consul_problems\{/m)
  await until('systemd shows no problems', () => status() === 'STATUS=No problems')
})

void t.test('/v1/agent/problems and /metrics show only the services that the token may read', async t => {
  const acl = { enabled: true, default_policy: 'deny', tokens: { initial_management: root, agent: root } }
  const service = (name: string, status: string) => ({ name, token: root, check: { ttl: '1h', status } })
  const agent = await startAgent(t, {
    conf: {
      'acl.json': { acl, node_name: 'n1' },
      'web.json': { services: [service('web', 'warning'), { ...service('web', 'critical'), id: 'web2' }] },
      'hidden.json': { services: [service('vault', 'critical'), { name: 'payroll', token: reader }] },
    },
  })
  const put = (target: string, body: object) =>
    agent.api(`${target}?token=${root}`, { method: 'PUT', body: JSON.stringify(body) })
  const Rules = 'agent_prefix "" {policy="read"} node_prefix "" {policy="read"} service "web" {policy="read"}'
  await put('/v1/acl/policy', { Name: 'reader', Rules })
  await put('/v1/acl/token', { SecretID: reader, Policies: [{ Name: 'reader' }] })
  writeConf(path.join(agent.directory, 'conf/hidden.json'), { service: { name: 'vault', prot: 1 } })
  t.match(await untilCodes(agent, 'config-error', 'sync-denied'), [Object, { Subject: /payroll/, Remedy: /^muster / }])
  t.match(await problemsOf(agent, reader), { length: 1, 0: { Code: 'config-error', Cause: /cannot read/ } })
  t.equal((await agent.api('/v1/agent/problems')).status, 403)

  const scraped = await get(agent, '/metrics', reader)
  t.notMatch(scraped + (await get(agent, '/v1/agent/metrics', reader)), /vault|payroll/)
  t.strictSame(scraped.match(/^consul_(catalog_service|health_service).* [1-9]$/gm), [
    'consul_catalog_service_instances{service_name="web"} 2',
    'consul_catalog_service_healthy_instances{service_name="web"} 1',
    'consul_health_service_status{check="service:web",node="n1",service_id="web",service_name="web",status="warning"} 1',
    'consul_health_service_status{check="service:web2",node="n1",service_id="web2",service_name="web",status="critical"} 1',
  ])
  t.match(await get(agent, '/metrics'), /^consul_catalog_service_healthy_instances\{service_name="vault"\} 0$/m)
})

void t.test("an external etcd's untrusted certificate and an expiring CA are listed as agent problems", async t => {
  const etcd = tls.createServer(testCa('Other CA').sign('etcd')).listen(0, '127.0.0.1')
  t.teardown(() => etcd.close())
  await once(etcd, 'listening')
  const endpoint = `https://127.0.0.1:${(etcd.address() as AddressInfo).port}`
  const { ca } = writePem(temporaryDirectory(t), { ca: testCa().ca })
  const conf = { 'a.json': { store: { etcd: { endpoints: [endpoint], ca_file: ca } } } }
  const agent = await startAgent(t, { conf, flags: freePorts })
  const find = (code: string) => until(code, async () => (await problemsOf(agent)).find(({ Code }) => Code === code))
  t.match(await find('etcd-unreachable'), { Subject: endpoint, Cause: /certificate/, Remedy: /ca_file/ })
  t.match(await find('certificate-expiring'), { Subject: ca, Cause: /the CA "CN=Test CA" in \S+ expires at/ })
  await until('the log has the reason', () => /WARN.*cannot use etcd.*127\.0\.0\.1.*certificate/.test(agent.output()))
})

void t.test('a client agent that reaches no server reports the problem code "no-servers"', async t => {
  const agent = await startAgent(t, { flags: [...freePorts, '-retry-join=127.0.0.1:1'] })
  t.match(await until('it is listed', async () => (await problemsOf(agent))[0]), { Code: 'no-servers', Subject: 'dc1' })
})

void t.test('the agent reports "mirror-failing" if the Consul cluster that it mirrors is unreachable', async t => {
  const agent = await startAgent(t, { dev: true, conf: { 'a.json': { mirror: { address: 'http://127.0.0.1:1' } } } })
  t.match(await untilCodes(agent, 'mirror-failing'), [{ Subject: 'http://127.0.0.1:1', Cause: /ECONNREFUSED/ }])
})

void t.test('a template that lists failing instances is a problem until they recover', async t => {
  const destination = path.join(temporaryDirectory(t), 'out')
  const template = { contents: '{{ service "web" "any" | serveCritical true | len }}', destination }
  const agent = await startAgent(t, {
    conf: { 'web.json': { service: { name: 'web', check: { ttl: '1h' } }, template } },
  })
  t.match(await untilCodes(agent, 'template-serving-critical'), [{ Subject: destination }])
  await agent.api('/v1/agent/check/pass/service:web', { method: 'PUT' })
  await untilCodes(agent)
})
