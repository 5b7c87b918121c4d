// @requires coreutils
import fs from 'node:fs'
import t from 'tap'
import { noPersistence } from '../../../src/agent/index.js'
import { SecretValues } from '../../../src/lib/text/secret-values.js'
import { FakeClock } from '../../support/fake-clock.js'
import { until } from '../../support/until.js'
import { instance, Rig } from './support.js'

const web = '/v1/health/service/web'
const listing = '{{range service "web"}}{{.ID}} {{end}}'

t.jobs = 4

t.test('a template writes no file while its data is missing, hidden by ACLs or fails to load', async t => {
  const rig = new Rig(t)
  fs.writeFileSync(rig.path('out'), 'old')
  rig.api.set(web, 'No cluster leader', { status: 500 })
  rig.declare({ out: { contents: `${listing}{{key "a"}}{{safeTree "b" | len}}` } })
  const failed = await rig.status('out', ({ state, isTransient }) => state === 'failed' && !isTransient)
  t.equal(failed.lastError?.message.text, 'cannot read service "web": status 500 (No cluster leader)')
  rig.api.set(web, [instance('a', 'w1')])
  const waiting = await rig.status('out', ({ state }) => state === 'waiting')
  t.strictSame(
    waiting.waitingFor.map(({ text }) => text),
    ['key "a"', 'prefix "b"'],
  )
  t.equal(rig.read('out'), 'old')
  rig.api.setKey('a', 'x')
  rig.api.set('/v1/kv/b?recurse=', [{ Key: 'b/c' }])
  await rig.holds('out', 'w1 x1')
  const responses = [
    ['ACL not found', { status: 403 }, /ACL not found/],
    ['[]', { isFiltered: true }, /ACLs hide/],
    ['<html>', {}, /not JSON/],
    ['[]', { hint: 'add a rule' }, /ACLs hide/],
  ] as const
  for (const [i, [body, more, error]] of responses.entries()) {
    rig.api.set(web, body, more)
    await rig.status('out', ({ lastError }) => error.test(lastError?.message.text ?? ''))
    rig.api.setKey('a', String(i))
    await rig.holds('out', `w1 ${i}1`)
  }
  rig.api.set(web, [])
  await rig.holds('out', '31')
  await rig.status('out', ({ state }) => state === 'ok')
})

t.test('templates share blocking queries, and a config update restarts only the changed templates', async t => {
  const rig = new Rig(t)
  rig.api.set(web, [])
  rig.api.setKey('next', 'a')
  const same = { contents: '{{len (service "v1.web|any")}}', command: 'echo >> $DIR/runs' }
  rig.declare({
    one: { contents: `${listing}{{keyOrDefault (key "next") "none"}}` },
    same,
    broken: { contents: '{{index "" 1}}' },
  })
  await rig.holds('one', 'none')
  rig.api.setKey('b', 'B')
  rig.api.setKey('next', 'b')
  await rig.holds('one', 'B')
  await until('three queries block', () => rig.api.blocked.size === 3)
  t.strictSame([...rig.api.blocked.values()].sort(), [web, '/v1/kv/b', '/v1/kv/next'])
  const before = await rig.status('same', ({ lastCommand }) => lastCommand !== undefined)
  rig.declare({ one: { contents: 'changed' }, same })
  await rig.holds('one', 'changed')
  t.strictSame(rig.templates.statusOf(rig.path('same')), before)
  t.equal(rig.templates.queries, 1)
  await rig.restart()
  rig.declare({ same })
  const after = await rig.status('same', ({ state }) => state === 'ok')
  t.strictSame(
    [after.lastWrite, after.isCommandPending, rig.read('runs')],
    [undefined, false, '\n'],
    'an unchanged output file is not rewritten',
  )
})

t.test('a template whose validation command fails leaves the previous output file unchanged', async t => {
  const rig = new Rig(t)
  const name = "new/it's $here"
  rig.api.setKey('a', 'good')
  rig.declare({
    [name]: { contents: '{{key "a"}}', check: 'cat {{.src}}; grep -q good {{.src}}', backup: true, perms: '0640' },
    appended: { contents: '{{key "a"}}', check: ['grep', '-q', 'good'] },
  })
  await rig.holds(name, 'good')
  await rig.holds('appended', 'good')
  rig.api.setKey('a', 'hunter2')
  const { lastError } = await rig.status(name, ({ state }) => state === 'failed')
  await rig.status('appended', ({ state }) => state === 'failed')
  t.equal(lastError?.message.text, 'the check exited with 1, so the file was not replaced\nhunter2')
  t.notMatch(JSON.stringify(rig.log.lines), /hunter2/)
  t.strictSame(
    [rig.read(name), rig.read('appended'), fs.readdirSync(rig.path('new'))],
    ['good', 'good', ["it's $here"]],
  )
  rig.api.setKey('a', 'good again')
  await rig.holds(name, 'good again')
  t.equal(rig.read(`${name}.bak`), 'good')
  t.equal(fs.statSync(rig.path(name)).mode & 0o777, 0o640)
})

t.test('others may not read a new file whose template reads keys only in a branch that it has not taken', async t => {
  const previous = process.umask(0o022)
  t.teardown(() => process.umask(previous))
  const rig = new Rig(t)
  rig.declare({ keys: { contents: 'a{{if false}}{{key "password"}}{{end}}' }, plain: { contents: 'a' } })
  await Promise.all([rig.holds('keys', 'a'), rig.holds('plain', 'a')])
  t.strictSame(
    ['keys', 'plain'].map(name => fs.statSync(rig.path(name)).mode & 0o777),
    [0o640, 0o644],
  )
})

t.test('a template preserves the mode of its existing output file, and replaces only regular files', async t => {
  const rig = new Rig(t)
  fs.writeFileSync(rig.path('out'), '', { mode: 0o600 })
  fs.mkdirSync(rig.path('folder'))
  rig.declare({
    'out': { contents: 'a' },
    'folder': { contents: 'a' },
    'no/file': { contents: 'a', create_dest_dirs: false },
    'user': { contents: 'a', user: 'no-such-user' },
  })
  await rig.holds('out', 'a')
  t.equal(fs.statSync(rig.path('out')).mode & 0o777, 0o600)
  for (const [name, error] of [
    ['folder', /is a directory/],
    ['no/file', /ENOENT/],
    ['user', /not in \/etc\/passwd/],
  ] as const)
    t.match((await rig.status(name, ({ state }) => state === 'failed')).lastError?.message.text, error)
  fs.mkdirSync(rig.path('no'))
  await rig.holds('no/file', 'a')
})

t.test('a failed template command is retried, also after a restart', async t => {
  const rig = new Rig(t)
  const out = { contents: 'a', command: 'echo tried | tee -a $DIR/runs; test -e $DIR/works' }
  rig.declare({ out })
  await rig.holds('runs', 'tried\ntried\n')
  const status = await rig.status('out', ({ state }) => state === 'failed')
  t.hasStrict(status, { isCommandPending: true, lastCommand: { failure: 'exited with 1', output: { text: 'tried' } } })
  await rig.restart()
  fs.writeFileSync(rig.path('works'), '')
  fs.writeFileSync(rig.path('runs'), '')
  rig.declare({ out })
  await rig.status('out', ({ lastCommand }) => lastCommand?.failure === '')
  t.equal(rig.read('runs'), 'tried\n')
  t.strictSame(fs.readdirSync(rig.directory).sort(), ['out', 'runs', 'works'])
})

t.test('edited template files and includes are re-rendered, using the last valid template after an error', async t => {
  const clock = new FakeClock()
  const rig = new Rig(t, { clock })
  const write = async (name: string, text: string): Promise<void> => {
    fs.writeFileSync(rig.path(name), text)
    await clock.advance(3000)
  }
  rig.api.setKey('a', '1')
  await write('in', 'a{{key "a"}}')
  await write('part', 'p')
  rig.declare({ out: { source: rig.path('in') } })
  await rig.holds('out', 'a1')
  await write('in', `{{file "${rig.path('part')}"}}{{key "a"}}`)
  await rig.holds('out', 'p1')
  for (const [text, error] of [
    ['', /is empty/],
    ['{{if}}', /in:1:5: expected a value/],
  ] as const) {
    await write('in', text)
    await rig.status('out', ({ lastError }) => error.test(lastError?.message.text ?? ''))
  }
  await write('part', 'part')
  await rig.holds('out', 'part1')
  t.equal(rig.templates.statusOf(rig.path('out'))?.state, 'failed')
})

t.test('a broken template file falls back to its last valid text, even after a restart or config edit', async t => {
  const lastGood = noPersistence().templateSources
  const rig = new Rig(t, { lastGood })
  const out = { source: rig.path('in') }
  fs.writeFileSync(out.source, 'é{{key "a"}}')
  rig.api.setKey('a', '1')
  rig.declare({ out, inline: { contents: '{{key "a"}}' } })
  await Promise.all([rig.holds('out', 'é1'), rig.holds('inline', '1')])
  t.equal(lastGood.all().length, 1, 'inline contents are not persisted')

  fs.writeFileSync(out.source, '{{if}}')
  rig.declare({ out: { ...out, backup: true }, inline: { contents: '{{if}}' } })
  await rig.status('inline', ({ state }) => state === 'failed')
  rig.api.setKey('a', '2')
  await Promise.all([rig.holds('out', 'é2'), rig.holds('inline', '2')])

  await rig.restart()
  rig.api.setKey('a', '3')
  rig.declare({ out })
  await rig.holds('out', 'é3')
  await rig.status('out', ({ state }) => state === 'failed')

  fs.rmSync(out.source)
  rig.declare({ out: { ...out, left_delimiter: '<' } })
  await rig.status('out', ({ state }) => state === 'failed')
  t.strictSame([rig.read('out'), lastGood.all()], ['é3', []], 'a change of delimiters discards the saved source')
})

t.test("a template's wait option batches changes, for at most its maximum duration", async t => {
  const clock = new FakeClock()
  const outputs: string[] = []
  const rig = new Rig(t, { clock, print: (_, output) => outputs.push(output.toString()) })
  rig.api.setKey('a', '0')
  rig.declare({ out: { contents: '{{key "a"}}', wait: '2s:5s' } })
  await until('the first render, which does not wait', () => outputs.length > 0)
  await clock.advance(100)
  for (let second = 1; second <= 7; second++) {
    rig.api.setKey('a', String(second))
    for (let turn = 0; turn < 18; turn++) await clock.advance(50)
  }
  t.strictSame(outputs, ['0', '6'])
  await clock.advance(1200)
  await until('the last change', () => outputs.length === 3, 30_000)
  t.strictSame([outputs[2], rig.read('out')], ['7', undefined])
})

t.test('the template options sandbox_path, function_denylist and error_on_missing_key are enforced', async t => {
  const rig = new Rig(t)
  fs.mkdirSync(rig.path('box'))
  fs.writeFileSync(rig.path('outside'), 'a')
  fs.symlinkSync(rig.path('outside'), rig.path('box/link'))
  const cases = {
    link: [{ contents: `{{file "${rig.path('box/link')}"}}`, sandbox_path: rig.path('box') }, /outside sandbox_path/],
    denied: [{ contents: '{{mustEnv "A"}}', function_denylist: ['*Env'] }, /mustEnv is in function_denylist/],
    missing: [
      { contents: '<(parseJSON "").a>', left_delimiter: '<', right_delimiter: '>', error_on_missing_key: true },
      /no key "a"/,
    ],
  } satisfies Record<string, [object, RegExp]>
  rig.declare(Object.fromEntries(Object.entries(cases).map(([name, [written]]) => [name, written])))
  for (const [name, [, error]] of Object.entries(cases))
    t.match((await rig.status(name, ({ state }) => state === 'failed')).lastError?.message.text, error)
})

t.test('the reported status of a failing template contains no part of a secret', async t => {
  const secret = 'QZXJ'.repeat(200)
  const secrets = new SecretValues()
  secrets.add(secret)
  const rig = new Rig(t, { secrets })
  rig.api.set(web, `denied: ${secret}`, { status: 403 })
  const templates = {
    query: { contents: listing },
    command: { contents: 'a', command: `printf '${secret}%4000s' .; false` },
    name: { contents: `{{${secret}}}` },
    key: { contents: `{{key "${secret}"}}` },
  }
  rig.declare(templates)
  for (const name of Object.keys(templates)) {
    const status = await rig.status(name, ({ state }) => state === 'failed' || state === 'waiting')
    t.notMatch(JSON.stringify(secrets.maskAll(status)), 'QZXJ', name)
  }
})

t.test('a change of data lags until its render and its command have finished', async t => {
  const rig = new Rig(t)
  t.equal(rig.templates.lagMs, undefined)
  rig.api.setKey('a', 'one')
  const command = 'until [ -e $DIR/$(cat $DIR/out) ]; do sleep 0.02; done'
  fs.writeFileSync(rig.path('one'), '')
  rig.declare({ out: { contents: '{{key "a"}}', command }, slow: { contents: '{{keyOrDefault "b" ""}}', wait: '1h' } })
  await until('the templates are rendered', () => !rig.templates.isPending)
  t.equal(rig.templates.lagMs, 0)
  rig.api.setKey('a', 'two')
  await rig.holds('out', 'two')
  await until('the command lags', () => (rig.templates.lagMs ?? 0) > 200)
  fs.writeFileSync(rig.path('two'), '')
  await until('nothing lags', () => rig.templates.lagMs === 0)
  rig.api.setKey('b', 'x')
  await until('the render lags', () => (rig.templates.lagMs ?? 0) > 200)
})
