import t from 'tap'
import { startAgent } from '../support/agent-process.js'
import { commandLine } from '../support/command-line.js'
import { until } from '../support/until.js'

const management = '10000000-0000-4000-8000-000000000001'
const tenant = '10000000-0000-4000-8000-000000000002'
const powerless = '10000000-0000-4000-8000-000000000003'
const anonymous = '00000000-0000-0000-0000-000000000002'

/** Each resource is readable, but not the entries that exist. */
const Rules = `
  agent "n1" { policy = "read" }
  node "other" { policy = "read" }
  service "other" { policy = "read" }
  key_prefix "other/" { policy = "read" }`

const lists = [
  ['services', 'list'],
  ['checks'],
  ['checks', '-state=critical'],
  ['maint'],
  ['members'],
  ['catalog', 'nodes'],
  ['catalog', 'nodes', '-service=web'],
  ['catalog', 'services'],
  ['catalog', 'services', '-node=n1'],
  ['kv', 'get', '-recurse'],
  ['kv', 'get', '-keys'],
] as const

t.test('lists that ACLs have emptied', async t => {
  const acl = { enabled: true, default_policy: 'deny', tokens: { initial_management: management, agent: management } }
  const service = { name: 'web', token: management, check: { ttl: '1h' } }
  // Without a data directory, there is no local credential. At the debug level, no response is cached.
  const agent = await startAgent(t, { dev: true, flags: ['-log-level=info'], conf: { 'a.json': { acl, service } } })
  const cli = (token: string, args: readonly string[]) =>
    commandLine(args, { port: agent.http, env: { MUSTER_HTTP_TOKEN: token } })
  const put = async (path: string, body: object = {}): Promise<void> => {
    const init = { method: 'PUT', body: JSON.stringify(body), headers: { 'X-Consul-Token': management } }
    await until(`${path} is written`, async () => (await agent.api(`/v1/${path}`, init)).ok)
  }
  await put('kv/color')
  await put('agent/service/maintenance/web?enable=true')
  await put('acl/policy', { Name: 'tenant', Rules })
  await put('acl/policy', { Name: 'agent', Rules: 'agent "n1" { policy = "read" }' })
  await put('acl/token', { SecretID: tenant, Policies: [{ Name: 'tenant' }] })
  await put('acl/token', { SecretID: powerless, Policies: [{ Name: 'agent' }] })
  await put(`acl/token/${anonymous}`, { Policies: [{ Name: 'tenant' }] })
  await until('the service is synced', async () => (await cli(management, ['checks'])).out.includes('web'))

  for (const [who, token, reason] of [
    ['a token that reads nothing', powerless, '(token \\S+ lacks \\w+:read.*; .*|ACLs hide entries from this token)'],
    ['a token that reads other entries', tenant, 'ACLs hide entries from this token'],
    ['a request without a token', '', 'ACLs may hide entries from a request without a token'],
  ] as const)
    await t.test(`every list reports to ${who} why it is empty, also from the cache`, async t => {
      const expected = new RegExp(`^Nothing is shown: ${reason}\n$`)
      for (const args of lists) {
        t.match(await cli(token, args), { out: /^$/, err: expected }, args.join(' '))
        t.match(await cli(token, [...args, '-format=json']), { out: /^(\[\]|\{\})\n$/, err: expected }, args.join(' '))
      }
      t.match(await cli(token, ['kv', 'export']), { code: 1, out: /^\[\]\n$/, err: new RegExp(reason) })
    })

  await t.test('a command that searches a list does not claim that a hidden entry is absent', async t => {
    t.match((await cli('', ['rtt', 'n1'])).err, 'ACLs may hide entries')
    t.match((await cli(tenant, ['services', 'deregister', '-id=db'])).err, 'found no service "db", but ACLs hide')
    t.match((await cli('', ['explain', 'other'])).out, 'to see every instance, use a token')
  })

  await t.test('a list that is really empty is reported as that', async t => {
    t.equal((await cli(management, ['checks', '-state=warning'])).err, 'No check is warning.\n')
    t.equal((await cli(tenant, ['checks', '-state=warning'])).err, 'No check is warning.\n')
    t.equal((await cli(tenant, ['kv', 'get', '-recurse', 'other/'])).err, '')
    t.strictSame(await cli('', ['kv', 'export', 'other/']), { code: 0, out: '[]\n', err: '' })
  })

  await t.test('a request without a token cannot learn whether hidden entries exist', async t => {
    const filterHeaders = async (name: string) =>
      [...(await agent.api(`/v1/health/service/${name}`)).headers].filter(([header]) => /filtered|hint/.test(header))
    t.strictSame(await filterHeaders('web'), [['x-muster-results-may-be-filtered', 'true']])
    t.strictSame(await filterHeaders('absent'), await filterHeaders('web'))
  })

  await t.test('a stream reports when an empty result starts to hide entries', async t => {
    const { body } = await agent.api(`/v1/agent/stream?watch=/v1/health/service/late&token=${tenant}`)
    const reader = body?.pipeThrough(new TextDecoderStream()).getReader()
    t.teardown(() => reader?.cancel())
    const nextEvent = async (): Promise<string> => {
      const { value = 'data: none' } = (await reader?.read()) ?? {}
      return value.includes('data:') ? value : nextEvent()
    }
    t.notMatch(await nextEvent(), 'filtered')
    await put('agent/service/register', { Name: 'late' })
    t.match(await nextEvent(), /"filtered":true.*\ndata: \[\s*\]/)
  })

  await t.test('a request without a token that may read everything gets no warning', async t => {
    await put('acl/policy', { Name: 'keys', Rules: 'key_prefix "" { policy = "read" }' })
    await put(`acl/token/${anonymous}`, { Policies: [{ Name: 'keys' }] })
    t.strictSame(await cli('', ['kv', 'get', '-recurse', 'absent/']), { code: 0, out: '', err: '' })
  })
})
