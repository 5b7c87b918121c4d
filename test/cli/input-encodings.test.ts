import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { decodeText } from '../../src/lib/text/decode-text.js'
import { program, startAgent } from '../support/agent-process.js'
import { muster } from '../support/muster.js'
import { run, type RunResult } from '../support/run.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

const utf16 = (text: string): Buffer => Buffer.from(`\ufeff${text}`, 'utf16le')

void t.test('UTF-8, and UTF-16 with a byte order mark, are decoded', async t => {
  const text = 'größe 😀 \ufffd\r\n'
  for (const bytes of [Buffer.from(text), Buffer.from(`\ufeff${text}`), utf16(text), utf16(text).swap16()])
    t.equal(decodeText(bytes, 'f'), text)
})

void t.test('text in any other encoding is rejected with the name of its file', async t => {
  const invalid = 'f is not UTF-8; save it as UTF-8'
  const nul = 'f contains a NUL character, so it may be UTF-16 or UTF-32; save it as UTF-8'
  for (const [name, bytes, message] of [
    ['Windows-1252', Buffer.from('grö', 'latin1'), invalid],
    ['truncated UTF-16', utf16('ab').subarray(0, -1), invalid],
    ['half of a surrogate pair', utf16('a\ud83db'), invalid],
    ['UTF-32BE', Buffer.from('0000feff00000061', 'hex'), invalid],
    ['UTF-32LE', Buffer.from('fffe000061000000', 'hex'), nul],
    ['UTF-16 without a mark', Buffer.from('ab', 'utf16le'), nul],
  ] as const)
    t.throws(() => decodeText(bytes, 'f'), { code: 'ENCODING', message }, name)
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
    t.match(
      await withFile(line, Buffer.from(rules, 'latin1')),
      { code: 1, err: /f is not UTF-8; save it as UTF-8/ },
      line,
    )
  t.match(await withFile('kv get -token-file=f größe', Buffer.from(token, 'utf16le')), {
    code: 1,
    err: /cannot read f: the file contains a NUL character.*save it as UTF-8/,
  })
  t.match(await withFile('kv import @f', '[\n{"key" "a"}]'), { code: 1, err: /line 2, column 8/ })
  t.match(await withFile('kv import @f', '[{"key":"a","val":"MQ=="}]'), { code: 1, err: /unknown field "val"/ })
  t.match(await withFile('kv import @f', '[{"key":"a","value":"","flag":1}]'), { code: 0, err: /"flag" is ignored/ })
})

void t.test('a command-line argument that is not UTF-8 is rejected', async t => {
  const outcome = await run('bash', ['-c', String.raw`"$0" "$1" kv put $'gr\xf6' 1`, process.execPath, program])
  t.match(outcome, { code: 1, err: /argument 1 of the command is not UTF-8/ })
})
