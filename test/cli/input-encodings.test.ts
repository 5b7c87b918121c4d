import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { decodeText } from '../../src/lib/text/decode-text.js'
import { program, startAgent } from '../support/agent-process.js'
import { muster } from '../support/muster.js'
import { run, type RunResult } from '../support/run.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

const utf16 = (text: string): Buffer => Buffer.from(`\ufeff${text}`, 'utf16le')

void t.test('CLI input in UTF-8 or UTF-16 is decoded, with or without a byte order mark', async t => {
  const text = 'größe 😀 \ufffd\r\n'
  const bare = Buffer.from(text, 'utf16le')
  const forms = [Buffer.from(text), Buffer.from(`\ufeff${text}`), utf16(text), utf16(text).swap16(), bare]
  for (const bytes of [...forms, Buffer.from(bare).swap16()]) t.equal(decodeText(bytes, 'f'), text)
  for (const [bytes, message] of [
    [Buffer.from('a\ngrö', 'latin1'), 'f is not UTF-8: found byte 0xf6 at line 2, column 3'],
    [utf16('ab').subarray(0, -1), 'f is not valid UTF-16: found an incomplete character at line 1, column 2'],
    [utf16('a\ud83db'), 'f is not valid UTF-16: found an incomplete character at line 1, column 2'],
    [Buffer.of(0xff, 0xfe, 0, 0), 'f is not UTF-8: found UTF-32 at line 1, column 1'],
  ] as const)
    t.throws(() => decodeText(bytes, 'f'), { message })
})

void t.test('CLI commands read UTF-16 input files, reject Latin-1 files and trim whitespace from tokens', async t => {
  const token = '11111111-2222-4333-8444-555555555555'
  const acl = { enabled: true, default_policy: 'deny', tokens: { initial_management: token } }
  const agent = await startAgent(t, { dev: true, conf: { 'acl.json': { acl } } })
  const cwd = temporaryDirectory(t)
  const withFile = (line: string, content: string | Buffer): Promise<RunResult> => {
    fs.writeFileSync(path.join(cwd, 'f'), content)
    return muster(line.split(' '), { agent, cwd, env: { CONSUL_HTTP_TOKEN: `${token}\r` } })
  }
  const entries = '[{"key":"größe","value":"MQ=="}]'
  const rules = 'key "größe" { policy = "read" }'
  t.match(await withFile('kv import @f', utf16(entries)), { code: 0, out: 'Imported: größe' })
  t.match(await withFile('kv get -token-file=f größe', utf16(`${token}\r\n`)), { code: 0, out: '1' })
  t.match(await withFile('acl policy create -name=p -rules=@f', utf16(rules)), { code: 0, out: rules })
  for (const line of [
    'kv import @f',
    'acl policy update -name=p -rules=@f',
    'acl auth-method create -name=m -type=jwt -config=@f',
  ])
    t.match(await withFile(line, Buffer.from(rules, 'latin1')), { code: 1, err: /f is not UTF-8.*column 8/ }, line)
  t.match(await withFile('kv import @f', '[\n{"key" "a"}]'), { code: 1, err: /line 2, column 8/ })
  t.match(await withFile('kv import @f', '[{"key":"a","val":"MQ=="}]'), { code: 1, err: /unknown field "val"/ })
  t.match(await withFile('kv import @f', '[{"key":"a","value":"","flag":1}]'), { code: 0, err: /"flag" is ignored/ })
})

void t.test('a command-line argument that is not UTF-8 is rejected', async t => {
  const outcome = await run('bash', ['-c', String.raw`"$0" "$1" kv put $'gr\xf6' 1`, process.execPath, program])
  t.match(outcome, { code: 1, err: /argument 1 of the command is not UTF-8/ })
})
