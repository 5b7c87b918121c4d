import path from 'node:path'
import t from 'tap'
import { startAgent, writeConf } from '../../support/agent-process.js'

const root = 'c0ffee00-0000-4000-8000-000000000001'
const limited = 'c0ffee00-0000-4000-8000-000000000002'

const check = { http: 'http://127.0.0.1:1/private-url', interval: '1h' }
const hiddenWords = /payments|private/

void t.test("the agent's config endpoints hide files and entries that the token cannot read", async t => {
  const agent = await startAgent(t, {
    conf: {
      'agent.json': {
        auto_reload_config: false,
        acl: { enabled: true, default_policy: 'deny', tokens: { initial_management: root, agent: root } },
      },
      'web.json': { service: { name: 'web' } },
      'payments.json': { service: { name: 'payments', id: 'payments-1', check } },
      'attached.json': { check: { name: 'private-check', service_id: 'payments-1', ...check } },
      'node.json': { check: { name: 'private-node-check', ...check } },
    },
  })
  const request = async (token: string, target: string, method = 'GET', body?: unknown) => {
    const headers = { 'X-Consul-Token': token }
    const response = await agent.api(target, {
      method,
      headers,
      ...(body !== undefined && { body: JSON.stringify(body) }),
    })
    return { status: response.status, text: `${response.headers.get('x-muster-hint') ?? ''} ${await response.text()}` }
  }
  const fileOf = (token: string, name: string) =>
    request(token, `/v1/agent/config/file?path=${path.join(agent.conf, name)}`)
  const write = (name: string, content: unknown): void => {
    writeConf(path.join(agent.conf, name), content)
  }
  const Rules = 'agent_prefix "" { policy = "write" } service "web" { policy = "read" }'
  await request(root, '/v1/acl/policy', 'PUT', { Name: 'limited', Rules })
  await request(root, '/v1/acl/token', 'PUT', { SecretID: limited, Policies: [{ Name: 'limited' }] })

  const statuses = (token: string, names: readonly string[]) =>
    Promise.all(names.map(async name => (await fileOf(token, name)).status))
  const names = ['agent.json', 'web.json', 'payments.json', 'attached.json', 'node.json']
  t.strictSame(await statuses(root, names), [200, 200, 200, 200, 200])
  t.strictSame(await statuses(limited, names), [200, 200, 404, 404, 404])

  for (const [method, target] of [
    ['PUT', '/v1/agent/service/deregister/payments-1'],
    ['GET', '/v1/agent/service/payments-1'],
    ['GET', '/v1/agent/check/history/service:payments-1'],
    ['PUT', '/v1/agent/check/deregister/service:payments-1'],
  ] as const) {
    const { status, text } = await request(limited, target, method)
    t.strictSame([status, hiddenWords.test(text)], [403, false], `${target}: ${text}`)
  }

  write('web.json', {
    services: [
      { name: 'web', port: 80 },
      { name: 'payments', id: 'private-2' },
    ],
  })
  t.equal((await fileOf(limited, 'web.json')).status, 404, 'a file that changed since it was loaded')
  write('web.json', { service: { name: 'web', port: 80 } })
  write('payments.json', { service: { name: 'payments', id: 'payments-1', port: 1, check } })
  write('broken.json', '{"service": {"name": payments')
  write('misspelled.json', { servcie: { name: 'payments' } })
  write('invalid.json', { service: { name: 'payments', id: 'other', port: 'private' } })
  write('twice.json', { service: { name: 'web', id: 'payments-1' } })
  for (const [method, target] of [
    ['GET', '/v1/agent/plan'],
    ['PUT', '/v1/agent/reload?format=json'],
    ['PUT', '/v1/agent/reload'],
    ['GET', '/v1/agent/config'],
  ] as const) {
    const { text } = await request(limited, target, method)
    t.notMatch(text, hiddenWords, target)
    t.match(text, /error hidden-by-acl: \d+ diagnostics concern/, target)
    if (/plan|json/.test(target)) t.match(text, /"ID":\s*"web"/, 'readable changes are still shown')
    t.match((await request(root, target, method)).text, hiddenWords, target)
  }
  t.strictSame(
    await statuses(limited, ['broken.json', 'misspelled.json', 'invalid.json', 'web.json']),
    [404, 404, 404, 200],
  )
})
