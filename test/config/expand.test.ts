import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { validateText } from '../../src/config/index.js'
import { readContent } from '../../src/config/read/content.js'
import { withoutSecretValues } from '../../src/lib/syntax/secret-spans.js'
import { redactUrl } from '../../src/lib/http/redirect.js'
import { SecretValues } from '../../src/lib/text/secret-values.js'
import { withoutRequestSecrets } from '../../src/lib/text/request-secrets.js'
import fc from '../support/fast-check.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { findings, openConf, states } from './support.js'
import { planAtOnce } from './at-once.js'

const env = { NAME: 'web', EMPTY: '', PORT: '8080', YES: 'true', INNER: '${NAME}$$' }
const read = (service: object, variables: Record<string, string> = env) =>
  readContent('f', JSON.stringify({ service: { name: 'x', ...service } }), 'json', {
    env: variables,
    secrets: new SecretValues(),
  })

t.test('references to environment variables and files are expanded in the strings of a config file', async t => {
  const folder = temporaryDirectory(t)
  fs.writeFileSync(`${folder}/lines`, 'a\nb\r\n')
  const cases = {
    '${NAME}': 'web',
    'a-${NAME}-${PORT}': 'a-web-8080',
    '${EMPTY}': '',
    '${EMPTY:-x}${UNSET:-y:-z}${NAME:-w}${UNSET:-}': 'xy:-zweb',
    '$$ $${NAME} $$${NAME} $NAME $': '$ ${NAME} $web $NAME $',
    '${INNER}': '${NAME}$$',
    '${constructor:-own}': 'own',
    [`<\${file:${folder}/lines}>`]: '<a\nb>',
    [`\${file:${folder}/none:-x}`]: 'x',
  }
  for (const [text, expected] of Object.entries(cases))
    t.strictSame(read({ tags: [text] }).written.service?.tags, [expected], text)
  t.hasStrict(read({ Port: '${PORT}', id: '${PORT}', enable_tag_override: '${YES}', meta: { '${NAME}': '${NAME}' } }), {
    ok: true,
    written: { service: { port: 8080, id: '8080', enable_tag_override: true, meta: { '${NAME}': 'web' } } },
  })
  const hcl = readContent('f', 'service { name = "${NAME}" port = "${NO:-81}" tags = ["$${x}"] }', 'hcl', {
    env,
    secrets: new SecretValues(),
  })
  t.strictSame(hcl.written, { service: { name: 'web', port: 81, tags: ['${x}'] } })
})

t.test('the value of an expanded variable never changes the structure of the config file', async t => {
  const pieces = fc.constantFrom('"', "'", '}', ']', ',', '\n', '\\', '${A}', '$$', '$&', 'port: 1', '//', '\ud800')
  const property = fc.property(fc.array(pieces), list => {
    const A = list.join('')
    const { service } = read({ tags: ['${A}'], token: '${A}' }, { A }).written
    return JSON.stringify(service) === JSON.stringify({ name: 'x', tags: [A], token: A })
  })
  t.doesNotThrow(() => {
    fc.assert(property)
  })
})

t.test('a variable or file reference that cannot be expanded gives one error with its position', async t => {
  const folder = temporaryDirectory(t)
  fs.writeFileSync(`${folder}/large`, 'x'.repeat(65_537))
  fs.writeFileSync(`${folder}/fits`, 'x'.repeat(65_536))
  const cases: readonly (readonly [string, string, RegExp])[] = [
    ['port', '${UNSET}', /variable "UNSET" is not set/],
    ['token', '${SHOP_TOKEN}', /variable "SHOP_TOKEN" is not set/],
    ['port', '${NAME}', /"web"/],
    ['port', '80${EMPTY}', /"80"/],
    ['tags', '${NAME}', /list/],
    ...['${', '${NAME', '${}', '${a.b}', '${A:-${NAME}}', '${file:}'].map(
      text => ['id', text, /a reference must be/] as const,
    ),
    ['id', `\${file:${folder}/none}`, /no such file/],
    ['id', `\${file:${folder}:-x}`, /not a regular file/],
    ['id', `\${file:${folder}/large}`, /at most 65536 bytes/],
    ['id', `\${file:${folder}/fits}`.repeat(257), /more than 16777216 characters/],
  ]
  for (const [key, text, message] of cases) {
    const file = `{ service: { name: "x",\n  ${key}:\n    ${JSON.stringify(text)} } }`
    const { diagnostics } = validateText('f', file, 'json', { expandFrom: env })
    t.equal(diagnostics.length, 1, text.slice(0, 80))
    t.match(diagnostics[0], { severity: 'error', at: { line: 3, column: 5 }, message })
  }
})

t.test('without -config-expand-env, a variable reference in a config file stays literal', async t => {
  t.strictSame(readContent('f', '{ service: { name: "${A}$$" } }', 'json').written, { service: { name: '${A}$$' } })
  t.match(validateText('f', '{ ports: { dns: "${A}" } }', 'json').diagnostics, [{ hint: /-config-expand-env/ }])
})

t.test('config errors never quote a secret that was expanded from a variable or a file', async t => {
  const file = path.join(temporaryDirectory(t), 'secret')
  const value = `\${file:${file}}`
  const configs = [
    { service: { name: 'x', port: value } },
    { service: { name: 'x', check: { http: value, interval: '1s' } } },
    { service: { name: 'x', check: { ttl: value } } },
    { log_level: value },
    { bind_addr: value },
    { services: [{ name: value }, { name: value }] },
    { encrypt: '${KEY}', service: { name: 'x', port: '${KEY}' } },
  ]
  for (const secret of ['opensesame', `Open"Sesame/${'0123456789'.repeat(60)}`, 'zq'])
    for (const config of configs) {
      fs.writeFileSync(file, `${secret}\n`)
      const { diagnostics } = openConf(t, { 'a.json': config }, [], { expandFrom: { KEY: secret } }).load()
      const messages = diagnostics.map(({ message, hint = '' }) => `${message} ${hint}`).join('\n')
      if (secret !== 'zq') t.not(messages, '')
      t.notMatch(messages, /sesame|23456|"zq"/i)
    }
})

t.test("a reload rereads each file that ${file:...} refers to, and never persists that file's content", async t => {
  const file = path.join(temporaryDirectory(t), 'secret')
  fs.writeFileSync(file, 'first')
  const conf = openConf(t, { 'a.json': { service: { name: 'a', token: `\${file:${file}}` } } }, [], { expandFrom: {} })
  const service = (load = conf.load()) => load.declared.services.get('a')
  const first = service()
  t.equal(service(), first, 'an unchanged entry is the same object')
  fs.writeFileSync(file, 'second')
  t.equal(service(planAtOnce(conf.source, 0))?.definition.token, 'second')
  t.equal(service()?.definition.token, 'second')
  fs.rmSync(file)
  const broken = conf.load()
  t.strictSame([states(broken), service(broken)?.definition.token], [['a.json last-good'], 'second'])
  t.match(findings(broken), [/a\.json:1:\d+ error unreadable-reference/])
  t.equal(broken.secrets.mask('first, second'), '<hidden>, <hidden>')
  t.notMatch([...conf.remembered.values()].join(), /first|second/)
  fs.writeFileSync(file, 'third')
  t.strictSame(states(conf.load()), ['a.json applied'])
  conf.write('a.json', '{')
  t.equal(service(conf.restart().start())?.definition.token, 'third', 'the last good version is expanded too')
})

t.test('secrets are masked in plain, URL-encoded and JSON-escaped form', async t => {
  const secrets = new SecretValues()
  for (const value of ['a b/"C"', 'hidden', 'hidden-too', '81', ' ']) secrets.add(value)
  t.equal(secrets.mask('?a%20b/%22C%22 a b/\\"C\\" hidden-too hidden 81'), '?<hidden> <hidden> <hidden> <hidden> 81')
  t.strictSame(secrets.maskAll({ hidden: ['81', 81, null] }), { hidden: ['<hidden>', 81, null] })
  t.strictSame(secrets.maskAll([81, 82], { numbers: true }), ['<hidden>', 82])
})

t.test('an expanded variable counts as a secret in a URL password, a token parameter or an auth header', async t => {
  const cases = {
    'http://u:${V}@host/': true,
    'http://u:a@b/${V}@host/': true,
    'http://host/?a=${NAME}&token=${V}': true,
    'curl -H "Authorization: Bearer ${V}" ${NAME}': true,
    'http://${V:-u}@${NAME}:${PORT}/?a=${V}': false,
  }
  for (const [notes, isSecret] of Object.entries(cases)) {
    const secrets = new SecretValues()
    readContent('f', JSON.stringify({ check: { notes } }), 'json', { env: { ...env, V: 'sesame' }, secrets })
    t.strictSame(secrets.forms, isSecret ? ['sesame'] : [], notes)
  }
})

t.test('config errors do not mask values that merely follow a reference like ${DB_PASSWORD}', async t => {
  for (const reference of ['${DB_PASSWORD}', '${file:/run/secrets/token}', '${NAME:-default}']) {
    const text = `service { name = "a" tags = ["${reference}"] check { ttl = "often" } }`
    t.equal(withoutSecretValues(text), text)
    t.match(validateText('f', text, 'hcl').diagnostics, [{ message: /^"ttl" must be .* "often"/ }])
  }
})

t.test('the password in a URL is masked completely, even if it contains @, / or ?', async t => {
  for (const password of ['p@ss', 'p@ss/word', 'pa/ss', 'p/a@s?s#w', '8080/a@b', "it's@a/b", '/@/', 'a?token=b@c']) {
    for (const user of ['u', '', 'me@example.com']) {
      const url = (text: string): string => `http://${user}:${text}@host:81/a`
      t.equal(withoutRequestSecrets(`GET ${url(password)} by a@b`), `GET ${url('<hidden>')} by a@b`)
      t.equal(redactUrl(url(`${password} "`)), url('xxxxx'))
      const line = (text: string): string => `{http:"${url(text)}",notes:"a@b"}`
      t.notMatch(withoutSecretValues(line(password)), password)
      t.match(withoutSecretValues(line(password)), `{http:"http://${user}:${'*'.repeat(password.length)}`)
    }
  }
  for (const url of ['http://host:8080/a@b', 'http://[::1]:80/a@b', 'http://u@host/a:b@c', 'http://${H}:${P}/a@b'])
    t.strictSame([withoutRequestSecrets(url), redactUrl(url), withoutSecretValues(url)], [url, url, url])
  t.equal(withoutRequestSecrets('http://a:80/,http://u:p@b'), 'http://a:80/,http://u:<hidden>@b')
})
