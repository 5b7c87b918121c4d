import JSON5 from 'json5'
import t from 'tap'
import { checkKinds } from '../../../src/checks/schema/index.js'
import { entriesOf } from '../../../src/config/complete/entries.js'
import {
  exportedFile,
  serviceFromApi,
  validateText,
  whyNotExportable,
  type ServiceDefinition,
} from '../../../src/config/index.js'
import { findSecrets } from '../../../src/config/export/find-secrets.js'
import { readContent } from '../../../src/config/read/content.js'
import { noSecrets, SecretValues } from '../../../src/lib/text/secret-values.js'
import { definitionFields } from '../../../src/model/catalog/service-fields.js'
import fc from '../../support/fast-check.js'
import { blockFor } from '../../support/block-for.js'

const limits = { checkOutputMaxSize: 4096 }
const fromApi = (body: object, token = '') => serviceFromApi({ Name: 'web', ...body }, limits, token)
const exported = (services: readonly ServiceDefinition[], expandsEnv = false) =>
  exportedFile(services, { expandsEnv, secrets: noSecrets })

function load(text: string, env?: Readonly<Record<string, string>>): readonly ServiceDefinition[] {
  const content = readContent('a.json5', text, 'json', env && { env, secrets: new SecretValues() })
  return entriesOf(content, limits).services.map(({ declared }) => declared.definition)
}

void t.test('every check kind survives an export', async t => {
  const services = load(JSON.stringify({ services: checkKinds.map(({ name, example }) => ({ name, check: example })) }))
  t.equal(services.length, checkKinds.length)
  t.strictSame(load((await exported(services)).text), services)
})

void t.test('every field of a service survives an export', async t => {
  const services = [
    fromApi({
      ID: 'web-1',
      Kind: 'mesh-gateway',
      Tags: ['a'],
      Address: '192.0.2.1',
      TaggedAddresses: { wan: { Address: '192.0.2.2', Port: 1 } },
      Meta: { a: '' },
      Ports: [{ Name: 'http', Port: 80, Default: true }],
      Weights: { Passing: 3 },
      Priority: 0,
      Locality: { Region: 'eu', Zone: 'a' },
      TagsFromChecks: { primary: { TCP: 'db:1', Interval: '10s' } },
      Checks: [
        { Name: 'n', Notes: 'n', Status: 'warning', TTL: '1h', OutputMaxSize: 9, DeregisterCriticalServiceAfter: '2h' },
        { TLS: 'db:1', Interval: '1h', TLSCriticalDays: 0, TLSSkipVerify: true, SuccessBeforePassing: 2 },
        {
          HTTP: 'http://auth:8080/',
          Interval: '1s',
          Header: { Host: ['a'] },
          Expect: { JSON: { '/a': null }, MaxLatency: '1s' },
        },
      ],
    }),
    fromApi({ ID: 'web-2', SocketPath: '/run/web.sock', EnableTagOverride: true }),
    fromApi({ Port: 80 }),
  ]
  const { text } = await exported(services)
  t.strictSame(load(text), services)
  const keys = JSON5.parse<{ services: object[] }>(text).services.flatMap(one => Object.keys(one))
  t.strictSame(
    definitionFields.apiFields.filter(({ configKey }) => !keys.includes(configKey)),
    [],
  )
  t.notMatch(text, 'lan_ipv4', 'implied addresses are omitted')
})

void t.test('what only the API accepts is normalized, or else reported without its value', async t => {
  const lenient = fromApi({
    Checks: [
      { TTL: '1h', Interval: '0s' },
      { HTTP: 'http://a/', TCP: 'a:1', TTL: '0s', Interval: '1s' },
    ],
  })
  t.strictSame(
    load((await exported([lenient])).text)[0]?.checks.map(({ kind }) => kind),
    lenient.checks.map(({ kind }) => kind),
  )
  const reason = whyNotExportable(fromApi({ Check: { HTTP: 'hunter2', Interval: '1s' } }), limits)
  t.match(reason, /^(?!.*hunter2).*http is not valid in a file/)
  t.match(whyNotExportable(fromApi({ Connect: { Native: true } }), limits), 'Connect')
})

void t.test('a secret becomes a reference that expands to the original', async t => {
  const uuid = 'c0ffee00-0000-4000-8000-000000000001'
  const HTTP = 'http://a/'
  const cases: readonly (readonly [check: object, secret?: string])[] = [
    [{ HTTP: 'http://me:hunter2@a/?x=1' }],
    [{ HTTP: 'http://hunter2@a/' }],
    [{ HTTP: 'http://a/?access_token=hunter2&x=1&key=hunter2' }],
    [{ HTTP: `http://a/$${uuid}` }, uuid],
    [{ HTTP, Header: { 'X-Custom': ['hunter2'], 'Accept': ['text/plain'] } }],
    [{ HTTP, Body: '{"user": "me", "password": "hunter2"}' }],
    [{ Args: ['probe', '--password', 'a b', '--api-key=a b', '--token-file', '/a'] }, 'a b'],
    [{ Args: ['curl', '-u', 'me:hunter2', '-H', 'X-Api-Key: hunter2', HTTP] }],
    [{ Args: ['sh', '-c', 'PGPASSWORD=hunter2 psql -p 5432 ${DB} && probe --token "hunter2" $$'] }],
    [{ Args: ['sh', '-c', "curl -H 'Authorization: Bearer a' http://a/"] }, 'Bearer a'],
    [{ Args: ['redis-cli', '-a', 'hunter2', 'ping'] }],
    [{ Args: ['mysqladmin', '-phunter2', 'ping'] }],
  ]
  for (const [check, secret = 'hunter2'] of cases) {
    const service = fromApi({ Meta: { db_password: secret }, Check: { ...check, Interval: '1s' } }, secret)
    const { text, variables } = await exported([service])
    t.notOk(text.includes(secret), JSON.stringify(check))
    t.strictSame(load(text, Object.fromEntries(variables.map(name => [name, secret]))), [service])
  }
})

void t.test('services share a variable only if they share a token', async t => {
  const services = [fromApi({ ID: 'a-1' }, 'x'), fromApi({ ID: 'a.1' }, 'y'), fromApi({ ID: 'b' }, 'x')]
  t.strictSame((await exported(services)).variables, ['SECRET_A_1_TOKEN', 'SECRET_A_1_TOKEN_2'])
})

void t.test('a file with references is invalid without -config-expand-env', async t => {
  const { text } = await exported([fromApi({}, 'x')])
  for (const one of [text, text.replaceAll('\n', '\r\n')])
    t.match(validateText('a', one, 'json').diagnostics, [{ severity: 'error', message: /requires -config-expand-env/ }])
})

void t.test('literal dollar signs survive with and without expansion', async t => {
  const texts = fc.array(fc.constantFrom('$', '{', '}', 'a', '"', '\\', '\n')).map(chars => chars.join(''))
  await t.resolves(
    fc.assert(
      fc.asyncProperty(texts, fc.boolean(), async (note, expands) => {
        const { text } = await exported([fromApi({ Meta: { note } })], expands)
        return load(text, expands ? {} : undefined)[0]?.meta.note === note
      }),
    ),
  )
})

void t.test('the search for secrets does not read the start of an argument again for each secret', async t => {
  // Compares the CPU time for two texts of one length, so the machine's speed and load do not matter.
  const costOf = (text: string): number => {
    const before = process.cpuUsage()
    findSecrets(text, { path: ['checks', 0, 'args', 0], preceding: [], serviceId: 'web' })
    return process.cpuUsage(before).user
  }
  const word = 'a'.repeat(500_000)
  const secrets = ' key=a '.repeat(5000)
  t.ok(costOf(word + secrets) < 15 * costOf(secrets + word))
})

void t.test('an export of many services yields to the event loop between services', async t => {
  const services = Array.from({ length: 2000 }, (_, i) => fromApi({ ID: `web-${i}` }))
  const secrets = new SecretValues()
  const events: string[] = []
  secrets.mask = text => {
    if (text === 'web-0') setImmediate(() => events.push('other work'))
    if (text === 'web-1') blockFor(50)
    if (text === 'web-1999') events.push('last service')
    return text
  }
  const { text } = await exportedFile(services, { expandsEnv: false, secrets })
  t.strictSame(events, ['other work', 'last service'])
  t.equal(text, `${JSON5.stringify(JSON5.parse(text), { space: 2, quote: '"' })}\n`)
})

void t.test('a service that would block the event loop by itself is not exported', async t => {
  const Check = { HTTP: 'http://a/', Interval: '1s', Body: 'a'.repeat(40_000) }
  t.match(whyNotExportable(fromApi({ Check }), limits), 'larger than 32 KiB')
})
