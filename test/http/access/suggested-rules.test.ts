import t from 'tap'
import { kvPut } from '../../../src/catalog/index.js'
import { expected } from './expected.js'
import { only } from './holders.js'
import { ids, startWorld, type World } from './world.js'

const rulePattern = /\w+ "(?:[^"\\]|\\.)*" \{[^}]*\}|\w+ = "\w+"/g
const rulesIn = (hint: string, clause: RegExp): readonly string[] =>
  [...hint.matchAll(clause)].flatMap(([, rules = '']) => rules.match(rulePattern) ?? [])

/** Sends a request with a token that has these rules. `fixed` has the rules after the changes that the hint names. */
async function send(world: World, request: string, rules: readonly string[], body?: unknown) {
  const [method = '', target = ''] = request.split(' ')
  const headers = {
    'X-Consul-Token': await world.holder(rules.join(' ')),
    ...(method === 'DELETE' && body !== undefined && { 'Content-Length': JSON.stringify(body).length }),
  }
  const reply = await world.get(target, { method, headers, body })
  const hint = String(reply.headers['x-muster-hint'] ?? '')
  const added = rulesIn(hint, /; add (.*?) to one of/g)
  const removed = rulesIn(hint, /and remove (.*?), which/g)
  return { ...reply, hint, added, fixed: [...rules.filter(rule => !removed.includes(rule)), ...added] }
}

const rules = (...permissions: readonly string[]): readonly string[] => permissions.map(one => only([one]))

void t.test('every route that denies a request suggests only rules that the request requires', async t => {
  const world = await startWorld(t)
  let suggestions = 0
  for (const [endpoint, requests] of Object.entries(expected))
    for (const { target = endpoint.split(' ')[1], body, requires } of requests) {
      if (typeof requires === 'string') continue
      const required = Object.keys(requires)
      for (const [lacking, { status }] of Object.entries(requires)) {
        if (status === 200 || status === 404) continue
        const request = `${endpoint.split(' ')[0]} ${target}`
        const { added } = await send(world, request, rules(...required.filter(one => one !== lacking)), body)
        suggestions += added.length
        t.strictSame(
          added.filter(rule => !rules(...lacking.split('|')).includes(rule)),
          [],
          `${request} without ${lacking}`,
        )
      }
    }
  t.ok(suggestions > 50)
})

void t.test('an empty list suggests the rules for what was requested, and they reveal it', async t => {
  const world = await startWorld(t)
  const service = ['service:read web', 'node:read *']
  const node = ['node:read box']
  for (const [path, permissions] of Object.entries({
    'kv/app/?recurse': ['key:read app/*'],
    'kv/app/?keys': ['key:read app/*'],
    'catalog/services': ['service:read *'],
    'catalog/service/web': service,
    'health/service/web': service,
    'health/checks/web': service,
    'catalog/node/box': node,
    'health/node/box': node,
    'coordinate/node/box': node,
    'session/node/box': ['session:read box'],
    'internal/ui/sessions': ['session:read *'],
    'event/list?name=deploy': ['event:read deploy'],
  })) {
    const { fixed } = await send(world, `GET /v1/${path}`, [])
    t.strictSame(fixed, rules(...permissions), path)
    t.match(await send(world, `GET /v1/${path}`, fixed), { status: 200, body: /"\w/, hint: /^$/ }, path)
  }
  for (const path of [`session/info/${ids.session}`, 'query/geo/execute', `catalog/node/${ids.node}`])
    t.match((await send(world, `GET /v1/${path}`, [])).hint, /whose name it may not see$/, path)
})

void t.test('a suggested rule works for any name', async t => {
  const world = await startWorld(t)
  for (const name of ['a"b', 'a\\', '${x', 'größe', '🔑', 'a b', '" { policy = "write" } key_prefix "']) {
    await world.catalog.execute(kvPut({ key: name, value: Buffer.from('x'), flags: 0n }))
    for (const query of ['', '?recurse']) {
      const request = `GET /v1/kv/${encodeURIComponent(name)}${query}`
      const { fixed } = await send(world, request, [])
      t.equal((await send(world, request, fixed)).status, 200, request)
      t.equal((await send(world, 'GET /v1/kv/app/key', fixed)).status, 403)
    }
  }
})

void t.test('a hint takes the rules of the token into account, and an empty name is no prefix', async t => {
  const world = await startWorld(t)
  const template = { Template: { Type: 'name_prefix_match' }, Service: { Service: 'web' } }
  const transaction = [{ KV: { Verb: 'set', Key: 'a' } }, { KV: { Verb: 'delete-tree', Key: 'b/' } }]
  const cases: [request: string, before: string[], after: string[], body?: unknown][] = [
    ['GET /v1/kv/app/key', ['key:deny app/key'], ['key:read app/key']],
    ['GET /v1/kv/app/key', ['key:deny app/*'], ['key:deny app/*', 'key:read app/key']],
    ['GET /v1/kv/app/?keys', ['key:deny app/*', 'key:deny app/x'], ['key:deny app/x', 'key:read app/*']],
    ['GET /v1/acl/tokens', ['acl:deny'], ['acl:read']],
    ['DELETE /v1/kv/a/?recurse', ['key:read a/b', 'key:deny a/c*'], ['key:read a/b', 'key:write a/*', 'key:write a/b']],
    ['POST /v1/query', [], ['query:write '], template],
    ['PUT /v1/txn', [], ['key:write a', 'key:write b/*'], transaction],
  ]
  for (const [request, before, after, body] of cases) {
    const { fixed } = await send(world, request, rules(...before), body)
    t.strictSame(fixed, rules(...after), request)
    t.equal((await send(world, request, fixed, body)).status, 200, request)
  }
})
