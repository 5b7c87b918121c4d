import path from 'node:path'
import t from 'tap'
import { commandLine } from '../support/command-line.js'
import { plan } from '../support/plan.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

const web = { name: 'web', port: 80, check: { ttl: '1m' } }
const watch = (key: string) => ({ type: 'key', key, args: ['true'] })
const kv = [
  { prefix: 'app/', directory: 'values' },
  { key: 'motd', file: 'values/a' },
]

for (const [name, before, after, expected] of [
  ['a deleted file', { 'a.json': { service: web } }, {}, ['- service web old/a.json:1']],
  [
    'a new file',
    {},
    { 'a.json': { service: web } },
    ['+ service web new/a.json:1', '    name: web', '    port: 80', '    ttl of service:web: 1m0s'],
  ],
  ['a moved service', { 'a.json': { service: web } }, { 'b.json': { service: web } }, []],
  [
    'a changed service',
    { 'a.json': { service: web } },
    { 'a.json': { service: { ...web, port: 81, tags: ['v2'], meta: { a: 'b' }, check: { ttl: '2m' } } } },
    [
      '~ service web new/a.json:1',
      '    port: 80 -> 81',
      '    ttl of service:web: 1m0s -> 2m0s',
      '    tags: none -> v2',
      '    meta.a: none -> b',
    ],
  ],
  [
    'changed settings',
    { 'a.json': { log_level: 'info' } },
    { 'a.json': { log_level: 'warn', ports: { dns: 53 } } },
    ['~ setting ports.dns: 8600 -> 53 (needs a restart)', '~ setting log_level: info -> warn'],
  ],
  [
    'other spellings',
    { 'a.json': { service: web, max_query_time: '1h' } },
    { 'a.json': { services: [{ port: 80, id: 'web', name: 'web', checks: [{ ttl: '60s' }] }], max_query_time: '60m' } },
    [],
  ],
  [
    'an address template',
    { 'a.json': { client_addr: '127.0.0.2' } },
    { 'a.json': { client_addr: '{{ GetPrivateIP }}' } },
    ['~ setting client_addr: 127.0.0.2 -> {{ GetPrivateIP }} (needs a restart)'],
  ],
  [
    'a stated default',
    {},
    { 'a.json': { acl: { default_policy: 'allow' } } },
    ['~ setting acl.default_policy: none -> allow (needs a restart)'],
  ],
  [
    'changed watches',
    { 'a.json': { watches: [watch('a'), watch('b'), { type: 'nodes', args: ['true'] }] } },
    { 'a.json': { watches: [watch('a'), watch('c'), watch('d')] } },
    ['~ watch key new/a.json:1', '+ watch key new/a.json:1', '- watch nodes old/a.json:1'],
  ],
  ['equal files of keys', { 'a.json': { kv }, 'values/a': '1' }, { 'a.json': { kv }, 'values/a': '1' }, []],
  [
    'changed files of keys',
    { 'a.json': { kv }, 'values/a': '1', 'values/b': '1' },
    { 'a.json': { kv }, 'values/a': '2', 'values/c': '1' },
    ['- key app/b old/a.json:1', '~ key app/a new/a.json:1', '+ key app/c new/a.json:1', '~ key motd new/a.json:1'],
  ],
] as const)
  t.test(`plan OLD NEW shows the effect of ${name}`, async t => {
    const { code, out, err } = await plan(t, before, after)
    t.strictSame(
      { code, lines: out.split('\n').slice(0, -2), err },
      { code: expected.length > 0 ? 2 : 0, lines: [...expected], err: '' },
    )
  })

t.test('an error in NEW fails the plan, which then claims no removal', async t => {
  const { code, out, err } = await plan(t, { 'a.json': { service: web } }, { 'a.json': { service: { nmae: 'web' } } })
  t.strictSame([code, out], [1, ''])
  t.match(err, /^new\/a\.json:1:\d+ error unknown-key[^]*The plan is incomplete/)
})

t.test('an emptied file removes nothing, as on a running agent', async t => {
  t.match(await plan(t, { 'a.json': { service: web } }, { 'a.json': '' }), {
    code: 0,
    out: /^No changes/,
    err: 'empty-file',
  })
})

t.test('a commented-out file removes its services, as a reload would', async t => {
  t.match(await plan(t, { 'a.json': { service: web } }, { 'a.json': '// off' }), { out: /^- service web/m })
})

t.test('an invalid file in OLD is a warning, since the change may fix it', async t => {
  t.match(await plan(t, { 'a.json': '{' }, { 'a.json': { service: web } }), {
    code: 2,
    out: '+ service web new/a.json:1',
    err: /^old\/a\.json:1:\d+ warning invalid-baseline: old has errors/,
  })
})

t.test('the JSON of a plan has the fields of a reload, and no secret of either directory', async t => {
  const files = (variable: string, encrypt: string) => ({
    'a.json': { encrypt, service: { name: 'web', token: `\${${variable}}`, tags: [`\${${variable}}`] } },
  })
  const keys = [1, 2].map(fill => Buffer.alloc(32, fill).toString('base64'))
  const env = { OLD_TOKEN: 'hunter2-old', NEW_TOKEN: 'hunter2-new' }
  const flags = ['-format=json', '-config-expand-env']
  const { code, out } = await plan(t, files('OLD_TOKEN', keys[0] ?? ''), files('NEW_TOKEN', keys[1] ?? ''), flags, env)
  t.equal(code, 2)
  t.match(JSON.parse(out), {
    Outcome: 'planned',
    Changes: [{ Op: 'change', Kind: 'service', ID: 'web' }],
    NeedsRestart: [{ Key: 'encrypt', Running: 'hidden', Written: 'hidden' }],
  })
  for (const secret of ['hunter2', ...keys]) t.notOk(out.includes(secret), secret)
})

t.test('plan rejects one or three directories, a missing one, and the options of an agent', async t => {
  const conf = temporaryDirectory(t)
  const absent = path.join(conf, 'absent')
  for (const [args, err] of [
    [[conf], /muster plan OLD NEW/],
    [[conf, ''], /muster plan OLD NEW/],
    [[conf, conf, conf], /muster plan OLD NEW/],
    [['-http-addr=127.0.0.1:1', conf, conf], /-http-addr has no meaning/],
    [[absent, conf], /error .*absent/],
    [[conf, absent], /error .*absent/],
  ] as const)
    t.match(await commandLine(['plan', ...args]), { code: 1, out: /^$/, err }, args.join(' '))
})

t.test('deleting an invalid file is a change, and the settings of the other files are still compared', async t => {
  const before = { 'a.json': '{', 'b.json': { log_level: 'warn' }, 'c.json': { templates: 1, kv: [null], ports: 1 } }
  t.match(await plan(t, before, {}), { code: 2, out: /^- file a.json [^]*~ setting log_level: warn -> / })
})

t.test('plan compares the files that the configuration names, wherever the checkouts are', async t => {
  for (const directory of ['/etc/muster/files', 'files', '@ROOT/files']) {
    const files = (text: string) => ({
      'a.json': {
        templates: [{ source: `${directory}/a.ctmpl`, destination: '/run/out' }],
        kv: [
          { key: 'motd', file: `${directory}/motd` },
          { prefix: 'app', directory: `${directory}/app` },
        ],
        watches: [{ type: 'nodes', args: ['sh', '/etc/muster/files/run.sh'] }],
      },
      ...Object.fromEntries(['a.ctmpl', 'motd', 'app/a', 'run.sh'].map(name => [`files/${name}`, text])),
    })
    t.match(await plan(t, files('one'), files('one')), { code: 0 }, directory)
    const { out } = await plan(t, files('one'), files('two'))
    t.match(out, /^~ template .*\n {4}change source\n~ key motd .*\n~ key app\/a .*\n~ file files\/run.sh .*\nPlan/)
    t.match(await plan(t, files('one'), files('{{ nod }}')), { code: 1, err: 'error bad-template' })
  }
})

t.test('plan rejects the templates and certificates that validate rejects, also if they are unchanged', async t => {
  for (const [config, err] of [
    [{ templates: [{ contents: '{{ nod }}', destination: '/run/out' }] }, 'error bad-template'],
    [{ ca_file: '@ROOT/ca.pem' }, 'error bad-certificate'],
  ] as const) {
    const files = { 'a.json': config, 'ca.pem': 'text' }
    t.match(await plan(t, files, files), { code: 1, err })
  }
})

t.test('a changed reference is listed, although it yields the same value in the environment of the plan', async t => {
  const run = (...ports: readonly string[]) => {
    const [before = {}, after = {}] = ports.map(port => ({ 'a.json': { service: { name: 'web', port } } }))
    return plan(t, before, after, ['-config-expand-env'], { A: '1', B: '1' })
  }
  t.match(await run('${A}', '${A}'), { code: 0 })
  t.match(await run('${A}', '${B}'), { code: 2, out: '- variable A old/a.json:1\n+ variable B new/a.json:1' })
  t.match(await run('${A:-80}', '${A:-81}'), { code: 2, out: '~ variable A new/a.json:1' })
})

t.test('no format shows a secret that is added, changed or removed', async t => {
  const files = (secret: string) => {
    const http = `https://user:${secret}@db/health?api_key=${secret}`
    const check = { name: 'api', http, header: { 'X-Any': [secret] }, body: `{"password":"${secret}"}`, interval: '5s' }
    const script = { args: ['mysqladmin', `-p${secret}`, '--password', secret], interval: '5s' }
    const config = {
      server: true,
      enable_local_script_checks: true,
      service: {
        name: 'web',
        token: secret,
        tags: [`db://u:${secret}@db`],
        meta: { api_key: secret },
        checks: [check, script],
        tags_from_checks: { up: script },
        proxy: { config: { a: secret } },
      },
      check: { ...check, token: secret, expect: { json: { '/token': secret } } },
      nodes: [{ name: 'db', address: '192.0.2.1', meta: { password: secret }, check }],
      kv: [{ key: 'a', value: secret }],
      watches: [{ type: 'key', key: secret, args: [secret] }],
      templates: [{ contents: secret, command: secret, destination: '/run/out' }],
      prepared_queries: [{ name: 'web', token: secret, service: { service: 'web' } }],
      acl: {
        tokens: { agent: `${secret}-a` },
        declared: { policies: [{ name: 'a', rules: `key "${secret}" { policy = "read" }` }] },
      },
      retry_join: [`provider=aws tag_key=a tag_value=b access_key_id=a secret_access_key=${secret}`],
      http_config: { response_headers: { 'X-Api-Key': secret } },
      node_meta: { db: http },
      connect: { ca_config: { a: secret } },
      telemetry: { circonus_api_token: secret },
    }
    return { 'a.json': config }
  }
  const one = files('hunter1')
  const two = files('hunter2')
  for (const [before, after] of [
    [{}, one],
    [one, two],
    [two, {}],
    [{ ...one, 'b.json': { ports: 1 } }, two],
  ] as const)
    for (const flags of [[], ['-format=json']]) {
      const { code, out, err } = await plan(t, before, after, flags)
      t.equal(code, 2, { err })
      t.notMatch(out + err, 'hunter')
    }
  t.match((await plan(t, one, two)).out, '    http: https://user:<hidden>@db/health?api_key=<hidden> -> https://user:')
})
