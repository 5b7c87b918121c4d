import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { Client } from '../../../client/src/index.js'
import { startAgent, writeConf, type AgentProcess } from '../../support/agent-process.js'
import { startApiStub } from '../../support/api-stub.js'
import { commandLine } from '../../support/command-line.js'
import { muster } from '../../support/muster.js'
import { until } from '../../support/until.js'

const root = 'c0ffee00-0000-4000-8000-000000000001'
const headers = { 'X-Consul-Token': root }

async function put(agent: AgentProcess, target: string, body = {}): Promise<void> {
  const response = await agent.api(`/v1/agent/${target}`, { method: 'PUT', headers, body: JSON.stringify(body) })
  if (!response.ok) throw new Error(await response.text())
}

const get = async <Body>(agent: AgentProcess, target: string) =>
  (await (await agent.api(target, { headers })).json()) as Body
const originOf = async (agent: AgentProcess) =>
  (await get<{ web?: { Origin: string } }>(agent, '/v1/agent/services')).web?.Origin
const ready = (agent: AgentProcess) => muster(['ready', '-wait=60s'], { agent })
const runExport = (agent: AgentProcess) => muster(['services', 'export'], { agent })

/** The catalog's checks of services. An equal `CreateIndex` shows that a check was never removed. */
async function checksOf(agent: AgentProcess): Promise<readonly string[]> {
  const checks = await get<Record<string, string>[]>(agent, '/v1/health/state/any')
  return checks
    .filter(({ ServiceID }) => ServiceID !== '')
    .map(({ CheckID, Status, Output, CreateIndex }) => [CheckID, Status, Output, CreateIndex].join())
}

async function restart(agent: AgentProcess): Promise<AgentProcess> {
  await agent.stop()
  const restarted = await agent.restart()
  await ready(restarted)
  return restarted
}

async function registerServices(agent: AgentProcess): Promise<void> {
  await ready(agent)
  await put(agent, 'service/register', { Name: 'web', Port: 80, Checks: [{ TTL: '1h' }, { TTL: '2h' }] })
  await put(agent, 'check/deregister/service:web:1')
  await put(agent, 'check/register', { Name: 'added', ServiceID: 'web', TTL: '1h' })
  await put(agent, 'check/pass/service:web:2?note=fine')
  await put(agent, 'check/warn/added?note=slow')
  await put(agent, 'service/register', { Name: 'db' })
  await put(agent, 'service/maintenance/db?enable=true')
}

void t.test('an exported file takes services over with their status and maintenance', async t => {
  let agent = await startAgent(t)
  await registerServices(agent)
  const before = await checksOf(agent)
  const file = path.join(agent.conf, 'exported.json5')
  // A shell creates the file before the command starts.
  fs.writeFileSync(file, '')
  const { code, out, err } = await runExport(agent)
  t.strictSame([code, err], [0, ''])
  fs.writeFileSync(file, out)
  await until('the file has the service', async () => (await originOf(agent))?.includes('exported') === true)
  await muster(['reload'], { agent })
  t.strictSame(await checksOf(agent), before)
  agent = await restart(agent)
  t.strictSame(await checksOf(agent), before, 'after a restart')
  t.match(await runExport(agent), { code: 1, out: /^$/, err: /no service to export/ })

  await put(agent, 'service/register', { Name: 'later' })
  fs.writeFileSync(file, '')
  t.match(await runExport(agent), { code: 1, out: /^$/, err: /exported\.json5 is now empty/ }, 'a second redirect')
  fs.rmSync(file)
  await muster(['reload'], { agent })
  agent = await restart(agent)
  t.equal(await originOf(agent), undefined, 'the registration does not return once the file is deleted')
})

void t.test('services stay with the API until the agent can expand the references of their file', async t => {
  const acl = { enabled: true, default_policy: 'deny', tokens: { initial_management: root, agent: root } }
  const flags: string[] = []
  const env: Record<string, string> = {}
  let agent = await startAgent(t, { conf: { 'agent.json': { acl } }, flags, env })
  await registerServices(agent)
  const before = await checksOf(agent)
  const { out, err } = await runExport(agent)
  t.notMatch(out + err, root)
  t.match(err, /-config-expand-env.*\n {2}SECRET_DB_TOKEN\n$/)
  writeConf(path.join(agent.conf, 'exported.json5'), out)
  t.match(JSON.stringify(await muster(['reload'], { agent })), 'requires -config-expand-env')
  t.equal(await originOf(agent), 'api', 'without the flag')
  flags.push('-config-expand-env')
  agent = await restart(agent)
  t.equal(await originOf(agent), 'api', 'without the variable')
  env.SECRET_DB_TOKEN = root
  agent = await restart(agent)
  t.match(await originOf(agent), 'exported.json5')
  t.strictSame(await checksOf(agent), before)
})

void t.test('the export names what it leaves out', async t => {
  const agent = await startAgent(t, { conf: { 'web.json': { reject_api_overrides: false, service: { name: 'web' } } } })
  await ready(agent)
  await put(agent, 'service/register', { Name: 'web', Port: 1 })
  await put(agent, 'service/register', { Name: 'db' })
  await put(agent, 'check/register', { Name: 'disk', TTL: '1h' })
  const { code, out, err } = await runExport(agent)
  t.equal(code, 2)
  t.notMatch(out, /web|disk/)
  t.match(err, /"web" is not exported: a file already.*\n.*"disk" stays/)
})

void t.test('the export prints nothing for an agent without the route', async t => {
  const { port } = await startApiStub(t, {})
  t.match(await commandLine(['services', 'export'], { port }), { code: 1, out: /^$/, err: /does not support/ })
})

void t.test('the export skips a service of the Node.js client', async t => {
  const agent = await startAgent(t)
  const registration = await new Client({ address: `127.0.0.1:${agent.http}` }).register({ name: 'api' })
  t.match(await runExport(agent), { code: 1, out: /^$/, err: /"api" is not exported: .*Node\.js client/ })
  await registration.deregister()
})
