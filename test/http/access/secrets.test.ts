import t from 'tap'
import { commandLine } from '../../support/command-line.js'
import { expected } from './expected.js'
import { startWorld } from './world.js'

const odd = ['ключ', 'a b', '100%', '=&?#', 'ß€😀']

void t.test('token secrets in requests do not appear in logs, metrics or responses of non-ACL endpoints', async t => {
  const world = await startWorld(t, { debug: true })
  const secret = '5ec7e700-0000-4000-8000-000000000001'
  const manager = await world.holder('acl = "write" operator = "write" key_prefix "" { policy = "write" }')
  await world.put('/v1/acl/create', { ID: secret, Name: 'old' }, { headers: { 'X-Consul-Token': manager } })
  const parts = { method: 'GET', headers: { 'X-Consul-Token': manager } }
  const clean = (text: string, what: string): void => {
    t.notMatch(text, /5ec7e700/, what)
  }
  for (const endpoint of Object.keys(expected)) {
    const [method = '', path = ''] = endpoint.split(' ')
    if (/monitor|snapshot/.test(path)) continue
    // Paths that take a secret, or where users pass a secret instead of an accessor ID.
    const isSecret = /^\/v1\/acl\/(?:token|clone|destroy|info|rules)/.test(path)
    const target = path.replace('*', isSecret ? secret : 'x')
    for (const search of [`token=${secret}`, `%74oken=${secret}&cas=1&acquire=x`]) {
      const { body, headers } = await world.get(`${target}?${search}`, { ...parts, method })
      if (!isSecret && !path.startsWith('/v1/acl')) clean(JSON.stringify(headers) + body, `${endpoint} response`)
    }
    await world.get(target, { method, headers: { Authorization: `Bearer ${secret}` } })
  }
  t.ok(world.logs.root.lines.length > 100, 'requests are logged')
  for (const line of world.logs.root.lines) clean(JSON.stringify(line), 'the log')
  clean(JSON.stringify([...world.metrics.values]), 'metrics')
})

void t.test('the record of an ACL denial hides a token secret that is part of the request path', async t => {
  const { denials, put } = await startWorld(t)
  if (denials === undefined) throw new Error('ACLs are disabled')
  const notes = t.capture(denials, 'recordError')
  t.equal((await put('/v1/acl/destroy/two%20words')).status, 403)
  t.strictSame(
    notes.args().map(([, where]) => where),
    [{ method: 'PUT', path: '/v1/acl/destroy/<hidden>' }],
  )
})

void t.test('a legacy ACL token with special characters is accepted in ?token, X-Consul-Token and -token', async t => {
  const { holder, put, get, port } = await startWorld(t)
  const manager = { headers: { 'X-Consul-Token': await holder('acl = "write"') } }
  for (const ID of odd) {
    const rules = 'key "app/key" { policy = "read" }'
    t.equal((await put('/v1/acl/create', { ID, Name: 'old', Type: 'client', Rules: rules }, manager)).status, 200)
    const header = Buffer.from(ID).toString('latin1')
    t.equal((await get(`/v1/kv/app/key?token=${encodeURIComponent(ID)}`)).status, 200, `${ID} as a parameter`)
    t.equal((await get('/v1/kv/app/key', { headers: { 'X-Consul-Token': header } })).status, 200, `${ID} in a header`)
    const { code, err } = await commandLine(['kv', 'get', `-token=${ID}`, 'app/key'], { port })
    t.equal(code, 0, `${ID} on the command line: ${err}`)
  }
})
