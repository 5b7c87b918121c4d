import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { startAgent } from '../../support/agent-process.js'
import { startApiStub, type StubResponse } from '../../support/api-stub.js'
import { commandLine } from '../../support/command-line.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

const root = '10000000-0000-4000-8000-000000000001'
const limited = '10000000-0000-4000-8000-000000000002'

function directoryOf(t: Test, files: Readonly<Record<string, string | Buffer>>): string {
  const directory = temporaryDirectory(t)
  for (const [name, content] of Object.entries(files)) {
    fs.mkdirSync(path.dirname(path.join(directory, name)), { recursive: true })
    fs.writeFileSync(path.join(directory, name), content)
  }
  return directory
}

const numbered = (count: number) => Object.fromEntries(Array.from({ length: count }, (_, i) => [`k${100 + i}`, 'v']))

t.test('kv sync and the origins of keys, on an agent with ACLs and declared keys', async t => {
  const agent = await startAgent(t, {
    dev: true,
    shortPaths: true,
    conf: {
      'acl.json': { acl: { enabled: true, default_policy: 'deny', tokens: { initial_management: root } } },
      'limits.json': { limits: { kv_max_value_size: 600_000 } },
      'data.json5':
        '{\nkv: [{ key: "mixed/declared", value: "secret" }],\nprepared_queries: [{ name: "q", service: { service: "db" } }] }',
    },
  })
  const cli = (args: readonly string[], token = root) =>
    commandLine(args, { port: agent.http, env: { CONSUL_HTTP_TOKEN: token } })
  const sync = (directory: string, ...args: readonly string[]) => cli(['kv', 'sync', directory, ...args])
  const api = (target: string, body?: object) =>
    agent.api(`/v1/${target}`, {
      headers: { 'x-consul-token': root },
      ...(body && { method: 'PUT', body: JSON.stringify(body) }),
    })
  const keysOf = async (prefix: string) => (await cli(['kv', 'get', '-keys', '-separator=', prefix])).out
  await cli(['ready', '-wait=60s'])

  await t.test('only the difference is written, in one transaction and with the existing flags', async t => {
    const bytes = Buffer.from([0, 255, 10])
    const directory = directoryOf(t, { 'a,b/c d': bytes, 'empty': '', 'flagged': 'new', 'same': '1', '.git/HEAD': 'x' })
    await cli(['kv', 'put', '-flags=18446744073709551615', 'app/flagged', 'old'])
    for (const key of ['app/same', 'app/stale', 'apple']) await cli(['kv', 'put', key, '1'])
    const lines = '+ app/a,b/c d\n+ app/empty\n~ app/flagged\n'
    t.strictSame(await sync(directory, 'app', '-plan'), {
      code: 2,
      out: `${lines}Plan: 2 added, 1 changed, 0 deleted\n`,
      err: 'note: -delete would also delete 1 key without a file\n',
    })
    t.strictSame(await sync(directory, '/app/', '-delete'), {
      code: 0,
      out: `${lines}- app/stale\nSynced: 2 added, 1 changed, 1 deleted\n`,
      err: '',
    })
    const stored = (await (await api('kv/app/?recurse')).json()) as { Value: string; ModifyIndex: number }[]
    t.equal(stored[0]?.Value, bytes.toString('base64'))
    t.equal(new Set(stored.map(one => one.ModifyIndex)).size, 2)
    t.match((await cli(['kv', 'get', '-detailed', 'app/flagged'])).out, /Flags +18446744073709551615\n/)
    t.equal(await keysOf('appl'), 'apple\n')
    t.strictSame(await sync(directory, 'app', '-plan', '-delete'), { code: 0, out: 'No changes.\n', err: '' })
  })

  await t.test("many keys and values up to the agent's limit take several requests", async t => {
    const sized = (size: number): string => 'x'.repeat(size)
    const directory = directoryOf(t, { ...numbered(70), l: sized(600_000), m: sized(250_000), n: sized(250_000) })
    t.match(await sync(directory, 'many'), { code: 0, out: /Synced: 73 added/ })
    t.match(await sync(directory, 'many'), { code: 0, out: 'No changes.\n' })
  })

  await t.test('invalid input writes and deletes nothing', async t => {
    const linked = directoryOf(t, { a: '1' })
    fs.symlinkSync(agent.conf, path.join(linked, 'link'))
    const before = await keysOf('')
    for (const [directory, prefix, err] of [
      [linked, 'app', /link that leads out of the directory/],
      [directoryOf(t, { a: '1', large: 'x'.repeat(600_001) }), 'app', /has 600001 bytes/],
      [path.join(linked, 'missing'), 'app', /does not exist/],
      [directoryOf(t, { '.hidden': '1' }), 'app', /has no files, so nothing was deleted/],
      [directoryOf(t, { a: '1' }), '', /a directory and a prefix are required/],
    ] as const)
      t.match(await sync(directory, prefix, '-delete'), { code: 1, err })
    t.equal(await keysOf(''), before)
  })

  await t.test('declared and locked keys are never changed, and are listed', async t => {
    const { ID } = (await (await api('session/create', { NodeChecks: [] })).json()) as { ID: string }
    await api(`kv/mixed/locked?acquire=${ID}`, {})
    const skipped = (mark: string): string =>
      `${mark} mixed/declared (skipped: it is declared at conf/data.json5:2)\n${mark} mixed/locked (skipped: it is locked by the session ${ID})\n`
    t.match(await sync(directoryOf(t, { a: '1', declared: 'x', locked: 'x' }), 'mixed'), {
      code: 1,
      out: `+ mixed/a (not written)\n${skipped('~')}Stopped: 0 added`,
      err: /read-only/,
    })
    t.match(await sync(directoryOf(t, { a: '1' }), 'mixed', '-delete'), { code: 0, out: `+ mixed/a\n${skipped('-')}` })
    t.equal(await keysOf('mixed/'), 'mixed/a\nmixed/declared\nmixed/locked\n')
  })

  await t.test('keys that the token cannot read are reported, and never planned as new', async t => {
    const Rules = 'key_prefix "app/" { policy = "write" } key "app/same" { policy = "deny" }'
    await api('acl/policy', { Name: 'limited', Rules })
    await api('acl/token', { SecretID: limited, Policies: [{ Name: 'limited' }] })
    const plan = (files: Record<string, string>) =>
      cli(['kv', 'sync', '-plan', '-format=json', directoryOf(t, files), 'app'], limited)
    t.match(await plan({ same: '1' }), { code: 1, err: /the token cannot read app\/same/ })
    const { out, err } = await plan({ b: '1' })
    t.match(err, /cannot read some keys/)
    t.strictSame(JSON.parse(out), {
      Changes: [{ Op: 'add', Key: 'app/b', State: 'planned' }],
      Skipped: [],
      WithoutFile: 3,
      FilteredByACLs: true,
      Error: '',
    })
  })

  await t.test('kv import skips declared keys, and fails at the end if one differs', async t => {
    const imported = (value: string) => {
      const entries = ['mixed/declared', 'mixed/later'].map(key => ({ key, value: btoa(value) }))
      return cli(['kv', 'import', JSON.stringify(entries)])
    }
    const out = 'Imported: mixed/later\n'
    t.strictSame(await imported('secret'), { code: 0, out: `Unchanged: mixed/declared\n${out}`, err: '' })
    const err = 'Error! Did not import mixed/declared: it is declared at conf/data.json5:2, and differs\n'
    t.strictSame(await imported('other'), { code: 1, out, err })
  })

  await t.test('kv get -detailed and explain show the origin of declared objects only', async t => {
    const origins = async (...args: readonly string[]) =>
      (await cli(['kv', 'get', '-detailed', ...args])).out.match(/^Origin.*/gm)
    t.strictSame(await origins('mixed/declared'), ['Origin           conf/data.json5:2'])
    t.strictSame(await origins('-recurse', 'mixed/'), ['Origin           conf/data.json5:2'])
    t.equal(await origins('mixed/a'), null)
    t.match((await cli(['explain', 'q.query'])).out, 'Note: the prepared query is declared at conf/data.json5:3\n')
  })

  await t.test('the whole store can be planned without -all, and synced with it', async t => {
    const directory = directoryOf(t, { top: '1' })
    await cli(['kv', 'put', 'other/key', '1'])
    t.match(await sync(directory, '/', '-delete', '-plan'), { code: 2, out: '- other/key\n' })
    t.match(await sync(directory, '/', '-delete', '-all'), { code: 0, out: '- other/key\n' })
    t.equal(await keysOf(''), 'mixed/declared\nmixed/locked\ntop\n')
  })
})

t.test('kv sync reports the state of each change when a request fails midway', async t => {
  const directory = directoryOf(t, numbered(130))
  const stale = { Errors: [{ OpIndex: 1, What: 'index is stale' }] }
  const failures: readonly (readonly [StubResponse, string, RegExp])[] = [
    [{ status: 409, body: stale }, 'not written', /the write of p\/k165 was rejected: index is stale/],
    [{ status: 500, body: 'leadership lost' }, 'may have been written', /leadership lost/],
  ]
  for (const [failure, remark, error] of failures) {
    const responses = [{}, failure]
    const { port, requests } = await startApiStub(t, { 'PUT /v1/txn': () => responses.shift() ?? {} })
    const { code, out, err } = await commandLine(['kv', 'sync', directory, 'p'], { port })
    t.equal(code, 1)
    t.match(err, error)
    t.match(out, `+ p/k163\n+ p/k164 (${remark})\n`)
    t.match(out, `+ p/k227 (${remark})\n+ p/k228 (not written)\n+ p/k229 (not written)\nStopped: 64 added`)
    t.match(requests.at(-1), '{"KV":{"Verb":"cas","Key":"p/k164","Value":"dg==","Flags":0,"Index":0}}')
  }
})

t.test('kv sync guards a single write with the index that it has read', async t => {
  const { port, requests } = await startApiStub(t, {
    'GET /v1/kv/p%2F': { body: [{ Key: 'p/a', Value: null, Flags: 7, ModifyIndex: 5 }] },
    'GET /v1/declared/key': { body: { Objects: [], More: false } },
    'PUT /v1/kv/p%2Fa': { body: 'false' },
  })
  t.match(await commandLine(['kv', 'sync', directoryOf(t, { a: '1' }), 'p'], { port }), {
    code: 1,
    out: '~ p/a (not written)\n',
    err: /it was changed after it was read/,
  })
  t.equal(requests.at(-1), 'PUT /v1/kv/p%2Fa?cas=5&flags=7 1')
})

t.test('kv sync skips temporary files, but no number or word that resembles one', async t => {
  const agent = await startAgent(t, { dev: true })
  const directory = directoryOf(t, { '4913': 'v', 'sedentary': 'v', 'sedX3kq9Z': 'v', 'a.swp': 'v' })
  const { out } = await commandLine(['kv', 'sync', directory, 'app'], { port: agent.http })
  t.equal(out, '+ app/4913\n+ app/sedentary\nSynced: 2 added, 0 changed, 0 deleted\n')
})
