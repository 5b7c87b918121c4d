import t from 'tap'
import { ask } from '../dns/support/dns-client.js'
import { writeConf, type AgentProcess } from '../support/agent-process.js'
import { isRunning, killAll } from '../support/processes.js'
import { until } from '../support/until.js'
import { readersOf, serving, startWithReaders } from './agent-with-readers.js'

const register = async (agent: AgentProcess, port: number): Promise<void> => {
  const { status } = await agent.api('/v1/agent/service/register', {
    method: 'PUT',
    body: JSON.stringify({ Name: 'web', Port: port }),
  })
  if (status !== 200) throw new Error(`registering gave ${status}`)
}

const portOf = async ({ dns }: AgentProcess): Promise<string | undefined> =>
  (await ask(dns, { name: 'web.service.consul', type: 'SRV' })).answers[0]?.split(' ')[5]

void t.test('what was acknowledged is in every answer from then on', async t => {
  const agent = await startWithReaders(t)
  for (let port = 1; port <= 100; port++) {
    await register(agent, port)
    const answers = await Promise.all(Array.from({ length: 4 }, () => portOf(agent)))
    if (answers.some(answer => answer !== String(port))) t.strictSame(answers, [port, port, port, port])
  }
})

void t.test('a reader that dies is started again, and no question is lost', async t => {
  const agent = await startWithReaders(t)
  await register(agent, 80)
  const before = readersOf(agent)
  t.equal(before.length, 2)
  killAll(before.slice(0, 1))
  for (let i = 0; i < 50; i++) t.equal(await portOf(agent), '80')
  killAll(before.slice(1))
  for (let i = 0; i < 50; i++) t.equal(await portOf(agent), '80')
  await until('both are back', async () => (await serving(agent)) === 2)
  t.match(agent.output(), /a reader has ended and is started again/)
  await register(agent, 81)
  t.equal(await portOf(agent), '81')
})

void t.test('a reader that stands still holds up no write for long, and catches up', async t => {
  const agent = await startWithReaders(t)
  await register(agent, 1)
  const [one = 0, other = 0] = readersOf(agent)
  killAll([one, other], 'SIGSTOP')
  for (let port = 2; port <= 30; port++) await register(agent, port)
  killAll([one, other], 'SIGCONT')
  await until('they have caught up', async () => (await portOf(agent)) === '30')
  t.strictSame(readersOf(agent), [one, other])
})

void t.test('readers answer what only the agent knows, and by new settings', async t => {
  const agent = await startWithReaders(t, { conf: { 'web.json': { service: { name: 'web', port: 80 } } } })
  await agent.api('/v1/query', {
    method: 'POST',
    body: JSON.stringify({ Name: 'mine', Service: { Service: 'web' } }),
  })
  t.equal((await ask(agent.dns, { name: 'mine.query.consul' })).answers.length, 1)
  t.equal((await ask(agent.dns, { name: 'web.service.dc9.consul' })).rcode, 'NXDOMAIN')
  writeConf(`${agent.conf}/ttl.json`, { dns_config: { service_ttl: { '*': '7s' } } })
  await until('the TTL has changed', async () =>
    (await ask(agent.dns, { name: 'web.service.consul' })).answers[0]?.startsWith('web.service.consul 7 A'),
  )
})

void t.test('readers show what the token for DNS may see at the moment', async t => {
  const root = 'b4d1c1a0-0000-4000-8000-000000000001'
  const agent = await startWithReaders(
    t,
    {
      conf: {
        'acl.json': {
          acl: {
            enabled: true,
            default_policy: 'deny',
            tokens: { initial_management: root, agent: root, default: '' },
          },
        },
        'web.json': { service: { name: 'web', port: 80, token: root } },
      },
    },
    root,
  )
  const call = async (method: string, path: string, body?: unknown) =>
    agent.api(path, {
      method,
      headers: { 'x-consul-token': root },
      ...(body !== undefined && { body: JSON.stringify(body) }),
    })
  const sees = async (): Promise<boolean> => (await ask(agent.dns, { name: 'web.service.consul' })).answers.length === 1
  t.notOk(await sees())
  await call('PUT', '/v1/acl/policy', {
    Name: 'see',
    Rules: 'service_prefix "" { policy = "read" } node_prefix "" { policy = "read" }',
  })
  const made = await call('PUT', '/v1/acl/token', { Policies: [{ Name: 'see' }] })
  const { AccessorID, SecretID } = (await made.json()) as { AccessorID: string; SecretID: string }
  await call('PUT', '/v1/agent/token/dns', { Token: SecretID })
  t.ok(await sees(), 'at once')
  await call('DELETE', `/v1/acl/token/${AccessorID}`)
  t.notOk(await sees(), 'at once, as every write')
})

void t.test('readers end with the agent, however that ends', async t => {
  for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
    const agent = await startWithReaders(t)
    const readers = readersOf(agent)
    await agent.stop(signal)
    await until(`no process is left after ${signal}`, () => !readers.some(isRunning))
  }
})
