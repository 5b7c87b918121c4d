import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { commandLine } from '../support/command-line.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

type Files = Readonly<Record<string, unknown>>

/** Runs `plan` on two new directories. The output names them `old` and `new`. */
async function plan(t: Test, before: Files, after: Files, flags: readonly string[] = [], env = {}) {
  const root = temporaryDirectory(t)
  for (const [directory, files] of Object.entries({ old: before, new: after })) {
    fs.mkdirSync(path.join(root, directory, 'values'), { recursive: true })
    for (const [name, content] of Object.entries({ 'base.json': {}, ...files }))
      fs.writeFileSync(
        path.join(root, directory, name),
        typeof content === 'string' ? content : JSON.stringify(content),
      )
  }
  const { code, out, err } = await commandLine(['plan', path.join(root, 'old'), path.join(root, 'new'), ...flags], {
    env,
  })
  const short = (text: string): string =>
    text
      .replaceAll(root + path.sep, '')
      .replaceAll(path.sep, '/')
      .replaceAll(/(?<=\S) +/g, ' ')
  return { code, out: flags.includes('-format=json') ? out : short(out), err: short(err) }
}

const web = { name: 'web', port: 80, check: { ttl: '1m' } }
const watch = (key: string) => ({ type: 'key', key, args: ['true'] })
const kv = [
  { prefix: 'app/', directory: 'values' },
  { key: 'motd', file: 'values/a' },
]

for (const [name, before, after, expected] of [
  ['a deleted file', { 'a.json': { service: web } }, {}, ['- service web old/a.json:1']],
  ['a new file', {}, { 'a.json': { service: web } }, ['+ service web new/a.json:1']],
  ['a moved service', { 'a.json': { service: web } }, { 'b.json': { service: web } }, []],
  [
    'a changed service',
    { 'a.json': { service: web } },
    { 'a.json': { service: { ...web, port: 81, tags: ['v2'], meta: { a: 'b' }, check: { ttl: '2m' } } } },
    [
      '~ service web new/a.json:1',
      '    port: 80 -> 81',
      '    tags: none -> v2',
      '    change meta',
      '    change check service:web',
    ],
  ],
  [
    'changed settings',
    { 'a.json': { log_level: 'info' } },
    { 'a.json': { log_level: 'warn', ports: { dns: 53 } } },
    ['~ setting ports.dns: 8600 -> 53 (needs a restart)', '~ setting log_level: info -> warn'],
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
