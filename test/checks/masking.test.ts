import { createServer } from 'node:http'
import t from 'tap'
import { createCheckRunner, kinds } from '../../src/checks/index.js'
import { findMismatch } from '../../src/checks/kinds/http/compare-response.js'
import { expectationsOf } from '../../src/checks/kinds/http/expect-schema.js'
import { maskedOutput } from '../../src/checks/masked-output.js'
import { PolledChecks } from '../../src/checks/polled-checks.js'
import { noSecrets, SecretValues } from '../../src/lib/text/secret-values.js'
import { FakeClock } from '../support/fake-clock.js'
import { listening } from '../support/listening.js'
import { context, definition, plainTls, someTcp } from './definition.js'

const secret = 'open-sesame'
const secrets = new SecretValues()
secrets.add(secret)
const common = { random: () => 0, concurrency: 1, tls: plainTls, secrets }

void t.test('a secret in the output of a TTL, container or alias check is masked before it is truncated', async t => {
  const clock = new FakeClock()
  const outputs = new Map<string, string>()
  const runner = createCheckRunner({
    ...common,
    clock,
    reports: { report: (id, _status, output) => void outputs.set(id, output), reap: () => undefined },
    aliases: {
      statusOf: () => [{ name: 'up', status: 'critical', output: secret }],
      onChange: () => ({ close: () => undefined }),
    },
  })
  runner.start(definition({ type: 'ttl', ttl: 60_000 }, { id: 'ttl', outputMaxSize: 8 }))
  runner.heartbeat('ttl', 'passing', secret)
  runner.start({
    ...definition(someTcp(1000), { id: 'container', outputMaxSize: 8 }),
    kind: { type: 'container', status: 'passing', output: secret },
  })
  runner.start(definition({ type: 'alias', service: 'db', node: '' }, { id: 'alias' }))
  await clock.advance(1000)
  t.match(Object.fromEntries(outputs), { ttl: '<hidden>', container: '<hidden>', alias: '<hidden>' })
})

void t.test('a secret in the output of a check that a container declares is masked', async t => {
  const clock = new FakeClock()
  const outputs = new Set<string>()
  const kind = someTcp(1000)
  const checks = new PolledChecks(
    { ...common, clock },
    (_check, { output }) => void outputs.add(output),
    () => Promise.resolve({ status: 'passing', output: `got ${secret}` }),
  )
  checks.start(definition(kind, { container: 'web' }), kind, 'new')
  await clock.advance(2000)
  t.strictSame([...outputs], ['got <hidden>'])
})

void t.test('a secret in the response to an HTTP check is masked before it is quoted or truncated', async t => {
  const response = { code: 200, headers: {}, body: Buffer.from(`got ${secret}`), latency: 0 }
  const expect = { ...expectationsOf({ body: '^ready$' }) }
  t.match(findMismatch(expect, response, secrets), 'found "got <hidden>"')
  const port = await listening(
    t,
    createServer((_request, reply) => reply.end(response.body)),
  )
  const options = {
    ...someTcp(1000),
    type: 'http',
    url: `http://127.0.0.1:${port}/`,
    method: 'GET',
    header: {},
    body: '',
    disableRedirects: false,
  } as const
  const { status, output } = await kinds.http.run(options, { ...context(6), secrets })
  t.equal(status, 'passing')
  t.notMatch(output, 'sesame')
})

void t.test('the secrets of URLs and headers are masked before an output is reported', async t => {
  const clock = new FakeClock()
  const outputs = new Map<string, string>()
  const url = 'http://127.0.0.1/health?page=status&api_key=first-s3cret'
  const runner = createCheckRunner({
    ...common,
    clock,
    reports: { report: (id, _status, output) => void outputs.set(id, output), reap: () => undefined },
    aliases: { statusOf: () => [], onChange: () => ({ close: () => undefined }) },
    runCheck: () => Promise.resolve({ status: 'critical', output: `GET ${url} says: first-s3cret other-s3cret` }),
  })
  const header = { 'X-Api-Key': ['other-s3cret'] }
  const http = {
    ...someTcp(1000),
    type: 'http',
    url,
    method: 'GET',
    header,
    body: '',
    disableRedirects: false,
  } as const
  runner.start(definition(http, { id: 'http' }))
  runner.start(definition({ type: 'ttl', ttl: 60_000 }, { id: 'ttl' }))
  runner.heartbeat('ttl', 'critical', `curl ${url} failed`)
  await clock.advance(2000)
  t.strictSame(Object.fromEntries(outputs), {
    http: 'GET http://127.0.0.1/health?page=status&api_key=<hidden> says: <hidden> <hidden>',
    ttl: 'curl http://127.0.0.1/health?page=status&api_key=<hidden> failed',
  })
})

void t.test('a key without a secret name is masked by its position or its form, and ordinary parts stay', t => {
  const key = 'Zq7wXy3kLm9Pd2Rt5v'
  const maskedIn = (url: string, output: string, header = {}) =>
    maskedOutput(
      definition({ ...someTcp(1000), type: 'http', url, method: 'GET', header, body: '', disableRedirects: false }),
      output,
      noSecrets,
    )
  for (const [url, expected] of [
    ['http://sk_live_word@api/ping', 'http://<hidden>@api/ping'],
    ['http://sk_live_word:@api/ping', 'http://<hidden>:@api/ping'],
    [`http://api/weather?q=London&appid=${key}`, 'http://api/weather?q=London&appid=<hidden>'],
    [`http://api/run?code=a/${key}==`, 'http://api/run?code=<hidden>'],
    [`http://api/v3/${key}/health`, 'http://api/v3/<hidden>/health'],
    ['http://api/ping/3f2a9c1e-7b4d-4e8a-9c55-d10b6e2f8a47', 'http://api/ping/<hidden>'],
    ['http://web-01-production.example/readinessprobecheck/web-01-production?since=1799213770658000', undefined],
  ] as const)
    t.equal(maskedIn(url, url), expected ?? url)
  const header = { 'X-Tenant': ['open sesame'], 'Accept': ['application/json'] }
  t.equal(maskedIn('http://api/', 'got open sesame as application/json', header), 'got <hidden> as application/json')
  t.end()
})
