import fs from 'node:fs'
import path from 'node:path'
import { Ajv } from 'ajv'
import { Ajv2020 } from 'ajv/dist/2020.js'
import JSON5 from 'json5'
import t from 'tap'
import languageService from 'vscode-json-languageservice'
import { validatePaths, validateText } from '../../src/config/index.js'
import { commandLine } from '../support/command-line.js'
import fc from '../support/fast-check.js'
import { blocksOf } from '../support/shell-document.js'

const { getLanguageService, TextDocument } = languageService
const schemaText = fs.readFileSync('schemas/muster.schema.json', 'utf8')
const editor = getLanguageService({ schemaRequestService: () => Promise.resolve(schemaText) })
editor.configure({ schemas: [{ uri: 'file:///muster.schema.json', fileMatch: ['*'] }] })

/** `|` marks the cursor. */
function open(text: string) {
  const document = TextDocument.create('file:///web3.json', 'json', 1, text.replace('|', ''))
  return { document, json: editor.parseJSONDocument(document), cursor: document.positionAt(text.indexOf('|')) }
}

async function marksIn(config: unknown): Promise<readonly string[]> {
  const document = TextDocument.create('file:///web3.json', 'json', 1, JSON.stringify(config))
  const marks = await editor.doValidation(document, editor.parseJSONDocument(document))
  // The agent warns of a deprecated key too, and accepts it.
  const messages = marks.map(({ message }) => (typeof message === 'string' ? message : message.value))
  return messages.filter(message => message !== 'Value is deprecated')
}

const filesUnder = (directory: string, pattern: RegExp): readonly string[] =>
  fs
    .readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter(name => pattern.test(name))
    .map(name => path.join(directory, name))

const withCheck = (check: object) => ({ service: { name: 'web', port: 80, check } })

t.test('muster schema prints a schema that compiles in strict mode', async t => {
  const { code, out } = await commandLine(['schema'])
  t.strictSame([code, out === schemaText], [0, true])
  for (const Validator of [Ajv, Ajv2020]) {
    const validate = new Validator({ strict: true }).compile(JSON.parse(out))
    t.ok(validate(withCheck({ http: '/', interval: '5s' })))
    t.notOk(validate(withCheck({ http: '/' })))
  }
})

t.test('an editor completes keys and values, and explains a key', async t => {
  for (const [text, expected] of [
    ['{|}', ['service', 'log_level']],
    ['{"service": {|}}', ['name', 'check']],
    ['{"services": [{"name": "a", "checks": [{|}]}]}', ['http', 'interval']],
    ['{"dns_config": {|}}', ['only_passing']],
    ['{"log_level": |}', ['"DEBUG"']],
    ['{"check": {"status": |}}', ['"passing"']],
    ['{"check": {"http": "/", "advisory": |}}', ['true', 'false']],
    ['{"check": {"interval": |}}', ['"10s"']],
  ] as const) {
    const { document, cursor, json } = open(text)
    const labels = (await editor.doComplete(document, cursor, json))?.items.map(({ label }) => label) ?? []
    const missing = expected.filter(label => !labels.includes(label))
    t.strictSame([missing, labels.filter(label => label.includes(' '))], [[], []], text)
  }
  const { document, cursor, json } = open('{"service": {"check": {"inte|rval": "5s"}}}')
  t.match((await editor.doHover(document, cursor, json))?.contents, ['Time between runs'])
})

t.test('an editor proposes no obsolete key, and inserts the braces of an object', async t => {
  const proposals = async (text: string) => {
    const { document, cursor, json } = open(text)
    return (await editor.doComplete(document, cursor, json))?.items ?? []
  }
  const atTop = await proposals('{|}')
  const labels = [...atTop, ...(await proposals('{"check": {"http": "/", |}}'))].map(({ label }) => label)
  const obsolete = ['atlas_token', 'serviceid', 'dockercontainerid', 'scriptargs']
  t.strictSame(
    labels.filter(label => obsolete.includes(label)),
    [],
  )
  t.equal(atTop.find(({ label }) => label === 'service')?.insertText, '"service": {$1}')
})

t.test('an editor marks common errors in plain words', async t => {
  for (const [config, expected] of [
    [withCheck({ http: '/health' }), 'Missing property "interval"'],
    [withCheck({ http: '/health', tcp: true, interval: '5s' }), 'because the check already has http'],
    [withCheck({ interval: '5s' }), 'a check with one of the keys http, tcp'],
    [withCheck({ http: 'localhost:8080/health', interval: '5s' }), 'a URL that starts with http://'],
    [withCheck({ http: '/health', interval: '5' }), 'a duration with a unit'],
    [withCheck({ http: '/health', interval: 5 }), 'a duration with a unit'],
    [{ log_level: 'verbose' }, 'Valid values: "TRACE", "DEBUG"'],
    [{ service: { name: 'web', port: '80' } }, 'Expected "integer"'],
    [{ service: [{ name: 'web', prot: 80 }] }, 'Property prot is not allowed'],
    [{ service: { port: 80 } }, 'Missing property "name"'],
  ] as const) {
    const marks = await marksIn(config)
    t.match([marks.length, marks[0]], [1, expected], JSON.stringify(config))
  }
})

t.test('an editor accepts what the agent normalizes', async t => {
  for (const config of [
    { service: { name: 'web', port: '${PORT}', check: { http: '${URL}', interval: '${SECONDS:-5}s' } } },
    { service: [{ name: 'web', tags: null }] },
    { log_level: 'debug' },
    { template: { contents: 'a', destination: 'b' } },
    withCheck({ docker_container_id: 'f9', args: ['/check'], interval: '5s' }),
    withCheck({ ttl: '5s', http: '' }),
  ])
    t.strictSame(await marksIn(config), [], JSON.stringify(config))
})

const examples = ['README.md', ...filesUnder('docs', /\.md$/)].flatMap(file =>
  // The reference of the HTTP API shows responses.
  file.startsWith(path.join('docs', 'reference', 'http')) ? [] : blocksOf(file, 'json', 'json5'),
)

t.test('a schema that was saved in a config directory gets one error', async t => {
  const hints = validatePaths(['schemas/muster.schema.json']).diagnostics.map(({ hint }) => hint)
  t.strictSame(hints, ['move it out of the config directory'])
})

t.test('an editor marks no example and no valid fixture, and most invalid fixtures', async t => {
  for (const { text, where } of examples) t.strictSame(await marksIn(JSON5.parse(text)), [], where)
  const invalid = { all: 0, marked: 0 }
  for (const file of ['conf.example', 'test/fixtures/config'].flatMap(root => filesUnder(root, /\.json5?$/))) {
    const errors = validatePaths([file]).diagnostics.filter(({ severity }) => severity === 'error')
    if (errors.some(({ code }) => code === 'syntax') || file.includes('only-comments')) continue
    const marks = await marksIn(JSON5.parse(fs.readFileSync(file, 'utf8')))
    // The agent also accepts a key in another case, but the manual spells all keys in lower case.
    const inLowerCase = marks.filter(mark => !/^Property \w*[A-Z]/.test(mark))
    if (errors.length === 0) t.strictSame(inLowerCase, [], file)
    else {
      invalid.all++
      invalid.marked += Number(marks.length > 0)
    }
  }
  t.ok(invalid.marked >= invalid.all / 2, `${invalid.marked} of ${invalid.all} invalid fixtures are marked`)
})

/** The objects and lists in a value. */
const containersIn = (value: unknown): readonly Record<string, unknown>[] =>
  typeof value === 'object' && value !== null
    ? [value as Record<string, unknown>, ...Object.values(value).flatMap(containersIn)]
    : []

t.test('an editor marks no changed example that is still valid', async t => {
  const keys = ['http', 'tcp', 'ttl', 'args', 'alias_node', 'docker_container_id', 'interval', 'check']
  const values = [undefined, null, '', [], {}, ['a'], true, false, 0, '5s', '0', '/', ':80', 'a:1', 'HTTP://a']
  const change = fc.record({
    example: fc.constantFrom(...examples),
    container: fc.nat(),
    key: fc.oneof(fc.nat(), fc.constantFrom(...keys)),
    value: fc.constantFrom<unknown>(...values),
  })
  let valid = 0
  for (const { example, container, key, value } of fc.sample(change, 1000)) {
    const config: unknown = JSON5.parse(example.text)
    const containers = containersIn(config)
    const target = containers[container % containers.length] ?? {}
    const names = Object.keys(target)
    target[typeof key === 'string' ? key : (names[key % names.length] ?? 'name')] = value
    const text = JSON.stringify(config)
    const { diagnostics } = validateText('example.json', text, 'json')
    if (diagnostics.some(({ severity, code }) => severity === 'error' && code !== 'scripts-disabled')) continue
    valid++
    const marks = await marksIn(config)
    if (marks.length > 0) t.fail(`${text}: ${marks.join(' ')}`)
  }
  t.ok(valid > 100, `${valid} changed examples are valid`)
})
