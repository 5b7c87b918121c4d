// Every output that masks URL parameters and headers agrees with `services export`.
import JSON5 from 'json5'
import t from 'tap'
import { withoutLookupSecrets } from '../../src/auto-join/parse.js'
import { findMismatch } from '../../src/checks/kinds/http/compare-response.js'
import { defineService, exportedFile, serviceFromApi, validateText } from '../../src/config/index.js'
import { readContent } from '../../src/config/read/content.js'
import { report, reporters, type ReportFormat } from '../../src/config/report/index.js'
import { withoutSecretValues } from '../../src/lib/syntax/secret-spans.js'
import { cleanFields, scrub } from '../../src/lib/telemetry/redact.js'
import { noSecrets, SecretValues } from '../../src/lib/text/secret-values.js'

const value = 'Zq8vXw3kLm9pRt2y'
const limits = { checkOutputMaxSize: 4096 }
const secretNames = 'authKey token key KEY access_key sig Amz-Signature auth pass pwd jwt sub-key token_v2'.split(' ')
const ordinaryNames = 'monkey design author keys key_file passing authmethod'.split(' ')

/** The text of each output, by its name. */
type Outputs = Readonly<Record<string, string>>

/** Returns the outputs that show a secret, or that mask an ordinary value. */
const wrongOutputs = (outputs: Outputs, isSecret: boolean): readonly string[] =>
  Object.keys(outputs).filter(name => outputs[name]?.includes(value) === isSecret)

function viewAndReports(text: string, format: 'json' | 'hcl'): string {
  const input = { ...validateText('a', text, format), sourceOf: () => text }
  return [withoutSecretValues(text), ...Object.keys(reporters).map(name => report(name as ReportFormat, input))].join()
}

async function outputsOf(fields: object): Promise<Outputs> {
  const service = { name: 'web', check: { interval: '1s', ...fields } }
  const json = JSON.stringify({ service })
  const indented = JSON.stringify({ service }, null, 2)
  const hcl = indented.slice(1, -1).replace(/"([\w-]+)":/g, '$1 =')
  const secrets = new SecretValues()
  readContent('a', json.replace(value, '${V}'), 'json', { env: { V: value }, secrets })
  const exported = await exportedFile([serviceFromApi(service, limits, '')], { expandsEnv: false, secrets: noSecrets })
  return {
    export: exported.text,
    environment: secrets.mask(value),
    json: viewAndReports(json, 'json'),
    escaped: viewAndReports(json.replaceAll('&', '\\u0026'), 'json'),
    crlf: viewAndReports(indented.replaceAll('\n', '\r\n'), 'json'),
    camelCase: viewAndReports(json.replace('"header', '"Header'), 'json'),
    json5: viewAndReports(JSON5.stringify({ service }, null, 2), 'json'),
    hclAttributes: viewAndReports(hcl, 'hcl'),
    hclBlocks: viewAndReports(hcl.replaceAll('= {', '{'), 'hcl'),
    typo: viewAndReports(json.replace('interval', 'intervall'), 'json'),
  }
}

void t.test('all outputs mask the same URL parameters', async t => {
  for (const name of [...secretNames, ...ordinaryNames])
    for (const http of [`http://a/v1/changes?${name}=${value}&b=1`, `http://a/?b=1&c.${name}=${value}`]) {
      const outputs = {
        ...(await outputsOf({ http })),
        log: scrub(http),
        join: withoutLookupSecrets(`exec=curl ${http}`),
      }
      t.strictSame(wrongOutputs(outputs, secretNames.includes(name)), [], http)
    }
})

void t.test('all outputs mask every request header that is not public', async t => {
  const publicNames = ['Accept', 'Host', 'content-type', 'X-Forwarded-For']
  for (const name of [...secretNames, 'X-Auth-Key', 'X-Custom', 'Session', 'X-Forwarded-Key', ...publicNames]) {
    const { environment, ...outputs } = await outputsOf({
      http: 'http://a/',
      header: { First: ['a]}, "'], [name]: ['b', value] },
    })
    t.strictSame(wrongOutputs(outputs, !publicNames.includes(name)), [], name)
    const isOrdinary = ['X-Custom', 'Session', ...publicNames].includes(name)
    t.equal(environment === value, isOrdinary, `a variable in ${name} is masked elsewhere only for a secret name`)
  }
})

void t.test('all outputs mask the same expected headers', async t => {
  for (const name of [...secretNames, ...ordinaryNames]) {
    const expect = { headers: { [name]: value } }
    const response = { code: 200, headers: { [name.toLowerCase()]: ['b'] }, body: Buffer.alloc(0), latency: 0 }
    const outputs = { ...(await outputsOf({ http: 'http://a/', expect })), check: findMismatch(expect, response) ?? '' }
    t.strictSame(wrongOutputs(outputs, secretNames.includes(name)), [], name)
  }
})

void t.test('all outputs mask the same headers in commands and their output', async t => {
  for (const name of [...secretNames, ...ordinaryNames]) {
    const isSecret = secretNames.includes(name)
    for (const args of [
      ['curl', '-H', `${name}: ${value}`],
      ['sh', '-c', `curl -H "${name}: Token ${value}"`],
    ])
      t.strictSame(wrongOutputs(await outputsOf({ args }), isSecret), [], args.join(' '))
    for (const text of [`got x-${name}: ${value}`, `> ${name}: ${value}`, `{"My-${name}":["${value}"]}`])
      t.equal(scrub(text).includes(value), !isSecret, text)
  }
})

void t.test('a header is masked if it is malformed or commented out', async t => {
  for (const text of [
    `header { Session = "${value}" }`,
    `header { Session = [${value}] }`,
    `header { Session ["${value}"] }`,
    `header { Session = [<<EOF\n${value}\nEOF\n] }`,
    `header { Session = [ # it's ]}\n"${value}"] }`,
    `header {\n# Session = ["${value}"]\n}`,
    `header = [{ Host = ["a"] }, { Session = ["${value}"] }]`,
    `header = "X-Auth-Key: ${value}"`,
    `headers { Session = ["${value}"] }`,
    `haeder { X-Custom = ["${value}"] }`,
  ])
    for (const file of [`check { ${text} }`, `watches = [{ http_handler_config { ${text} } }]`])
      t.notMatch(viewAndReports(file, 'hcl'), value, file)
  const labels = { name: 'web', check: { header: { Session: value } } }
  t.notMatch(JSON.stringify(defineService(labels, written => written, limits, 9).diagnostics), value)
})

void t.test('the names of KV keys and the text around headers stay visible', async t => {
  for (const text of [
    'GET /v1/changes?limit=1&key=app/db',
    'http://127.0.0.1:8500/v1/changes?key=app/db',
    '/v1/agent/stream?watch=/v1/changes?key=app/db',
    '/v1/kv/app?keys=true',
    'invalid key: app/db needs key:read',
    'web-auth: no instances at X-Auth:8080',
    'app/signing-key: permission denied',
    'error unknown-key: "prot" is not a key',
    'watches = [{ type = "key", key = "app/db" }] key_file = "a.pem"',
    '{"header":{"Host":["a"]},"key":"app/db"}',
    '# header {\n# }\nkey = "app/db"',
  ])
    t.strictSame([scrub(text), withoutSecretValues(text)], [text, text])
  t.strictSame(cleanFields({ key: 'app/db' }), { key: 'app/db' })
  const { diagnostics } = validateText('a', '{check: {header: {From: ["interval-check"]}, intervall: "1s"}}', 'json')
  t.match(diagnostics, [{ key: 'check.intervall', hint: /"interval"/ }])
})

void t.test('a parameter is masked if it was pasted with a space or with quotes', async t => {
  for (const pasted of [` ${value}`, `\u00a0${value}`, `'${value}'`, `"${value}"`]) {
    const http = `http://a/?key=${pasted}`
    t.strictSame(wrongOutputs({ ...(await outputsOf({ http })), log: scrub(http) }, true), [], http)
  }
})
