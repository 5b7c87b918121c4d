import fs from 'node:fs'
import { createServer } from 'node:http'
import path from 'node:path'
import t from 'tap'
import { createCheckRunner, kinds } from '../../src/checks/index.js'
import { findMismatch } from '../../src/checks/kinds/http/compare-response.js'
import { http } from '../../src/checks/kinds/http/schema.js'
import { readRedactedFile } from '../../src/config/redacted-file.js'
import { runHandler } from '../../src/consumers/watch/handler.js'
import { TailBuffer } from '../../src/lib/process/tail-buffer.js'
import { cleanFields, scrub } from '../../src/lib/telemetry/redact.js'
import { printable } from '../../src/lib/text/printable.js'
import { SecretValues } from '../../src/lib/text/secret-values.js'
import { context, definition, plainTls } from '../checks/definition.js'
import { FakeClock } from '../support/fake-clock.js'
import { listening } from '../support/listening.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

/** No other text in these tests has two of its letters in a row. */
const secret = 'QZXJ'.repeat(5) + 'ZQJX'.repeat(30)
const anyPart = /[QZXJ]{2}/
const secretsOf = (...values: readonly string[]): SecretValues => {
  const secrets = new SecretValues()
  for (const value of values) secrets.add(value)
  return secrets
}
const secrets = secretsOf(secret)

t.test('truncating a string at any offset reveals no part of a secret', async t => {
  const text = `ab${secret}é${secret}cd`
  const cuts = Array.from({ length: text.length }, (_, at) => {
    const tail = new TailBuffer(at, secrets)
    for (const byte of Buffer.from(text)) tail.push(Buffer.of(byte))
    return [secrets.mask(text, 0, at), secrets.mask(text, at), tail.text()]
  })
  t.notMatch(cuts.join(), anyPart)
  t.strictSame(cuts[5], ['ab<hidden>', '<hidden>é<hidden>cd', '<hidden>cd'])
  t.equal(secretsOf('abcdef', 'defghi').mask('-abcdefghi-'), '-<hidden>-', 'overlapping secrets are masked together')
})

t.test('a secret is also masked in its JSON-quoted, URL-encoded and base64 forms', async t => {
  const value = `a "b"\\<c>&\u0001é/+:=@ d`
  const url = new URL('http://u@host')
  url.password = value
  const encodings = [
    JSON.stringify(JSON.stringify(value)).slice(3, -3),
    JSON.stringify(value).slice(1, -1).replace('<c>&', '\\u003cc\\u003e\\u0026'),
    printable(value),
    encodeURIComponent(value),
    new URLSearchParams({ a: value }).toString().slice(2),
    url.password,
    Buffer.from(value).toString('latin1'),
  ]
  for (const encoded of encodings) t.equal(secretsOf(value).mask(`(${encoded})`), '(<hidden>)')
  for (const user of ['a', 'ab', 'abc'])
    for (const written of [value, encodeURIComponent(value)])
      t.match(secretsOf(written).mask(Buffer.from(`${user}:${value}`).toString('base64')), /^.{2,6}<hidden>.?=*$/)
})

t.test('an HTTP check masks secrets when it reports a mismatch with the expected body or headers', async t => {
  const text = `token ${secret}`
  const response = { code: 200, headers: { a: [text] }, latency: 0 }
  const cases = [
    [{ body: 'UP' }, text],
    [{ body: text }, 'other'],
    [{ headers: { a: 'UP' } }, ''],
    [{ json: { '': 1 } }, text],
    [{ json: { '': 1 } }, JSON.stringify(text)],
    [{ json: { '': [text] } }, '1'],
  ] as const
  for (const [expect, body] of cases) {
    const message = findMismatch(expect, { ...response, body: Buffer.from(body) }, secrets)
    t.match(message, 'token <hidden>')
    t.notMatch(message, anyPart)
  }
})

t.test('secrets in the output of checks and watch handlers are masked before the output is truncated', async t => {
  const server = createServer((request, response) => {
    if (request.url === '/broken') response.write(`token ${secret.slice(0, 50)}`, () => response.socket?.end())
    else response.end(secret + '-'.repeat(4090))
  })
  const url = `http://127.0.0.1:${await listening(t, server)}`
  const check = async (target: string) =>
    (await kinds.http.run(http.options({ http: target, interval: '10s' }), { ...context(), secrets })).output
  t.match(await check(url), /Output: <hidden>-{4090}$/)
  t.match(await check(`${url}/broken`), /Output: token $/)
  const handler = { type: 'http', url, method: 'GET', header: {}, timeout: 30_000, tlsSkipVerify: false } as const
  t.match(await runHandler(handler, null, '1', new AbortController().signal, secrets), /^<hidden>-{4090}$/)

  const outputs: string[] = []
  const runner = createCheckRunner({
    clock: new FakeClock(),
    random: () => 0,
    concurrency: 1,
    tls: plainTls,
    secrets,
    aliases: { statusOf: () => 'absent', onChange: () => ({ close: () => undefined }) },
    reports: { report: (_id, _status, output) => outputs.push(output), reap: () => undefined },
  })
  const ttl = definition({ type: 'ttl', ttl: 1000 }, { outputMaxSize: 20 })
  runner.start(ttl)
  runner.heartbeat(ttl.id, 'passing', `a ${secret}`)
  runner.start({ ...ttl, kind: { type: 'container', status: 'passing', output: `b ${secret}` } })
  t.strictSame(outputs, ['a <hidden>', 'b <hidden>'])
  await runner.close()
})

t.test('secrets in log lines and displayed config files are masked before the text is truncated', async t => {
  const text = '-'.repeat(8180) + secret
  t.notMatch(JSON.stringify(cleanFields({ text, list: [text], error: new Error(text) }, secrets)), anyPart)
  t.match(scrub(`${'-'.repeat(8170)} http://u:${secret}@host`), 'http://u:<hidden>')
  const file = path.join(temporaryDirectory(t), 'a.hcl')
  fs.writeFileSync(file, `${'\n'.repeat(256 * 1024 - 20)}a = "http://u:${secret}@host"`)
  t.equal((await readRedactedFile({ path: file, format: 'json' }))?.text.trim(), 'a = "http://u:******')
})

t.test('a short secret is masked as a whole value, and a number only on request, at any depth', async t => {
  const known = secretsOf(secret, '4711')
  const value = { list: [`a ${secret}`, { pin: '4711' }], port: 4711, other: 80, flag: true, none: null }
  const masked = { ...value, list: ['a <hidden>', { pin: '<hidden>' }] }
  t.strictSame(known.maskAll(value), masked)
  t.strictSame(known.maskAll([value], { numbers: true }), [{ ...masked, port: '<hidden>' }])
  t.equal(secretsOf('ab').mask(' ab\n'), '<hidden>')
})
