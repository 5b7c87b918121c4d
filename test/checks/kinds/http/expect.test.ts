import { createServer } from 'node:http'
import { brotliCompressSync, deflateSync, gzipSync } from 'node:zlib'
import t from 'tap'
import { kinds } from '../../../../src/checks/index.js'
import { findMismatch } from '../../../../src/checks/kinds/http/compare-response.js'
import { expectationsOf } from '../../../../src/checks/kinds/http/expect-schema.js'
import { http } from '../../../../src/checks/kinds/http/schema.js'
import { checkFromApi, completeCheck, type WrittenCheck } from '../../../../src/config/complete/index.js'
import { listening } from '../../../support/listening.js'
import { context } from '../../definition.js'

type Expect = NonNullable<WrittenCheck['expect']>

const limits = { checkOutputMaxSize: 4096 }

t.test('an HTTP check whose "expect" condition fails reports the expected and the actual value', async t => {
  const document = { 'status': 'UP', 'db': [{ lag: 0, error: null }], 'a/b': { '~': true } }
  const response = {
    code: 200,
    headers: { 'content-type': ['application/health+json'], 'set-cookie': ['a=1', 'session=secret'] },
    body: Buffer.from(`\ufeff${JSON.stringify(document)}`),
    latency: 20.2,
  }
  const cases: [Expect, string | undefined, string?][] = [
    [{ status: ['2XX', 401], body: '"U[A-Z]"', max_latency: '21ms' }, undefined],
    [{ status: ['200'] }, undefined],
    [{ status: [204, '4xx'] }, 'expected status 204 or 4xx, found 200'],
    [{ max_latency: '20ms' }, 'expected max_latency 20ms, found 21ms'],
    [{ headers: { 'Content-Type': 'application/health+json', 'Set-Cookie': '^session=' } }, undefined],
    [
      { headers: { 'Content-Type': 'html' } },
      'expected header Content-Type to match "html", found "application/health+json"',
    ],
    [{ headers: { 'Set-Cookie': 'other' } }, 'expected header Set-Cookie to match, found another value'],
    [{ headers: { constructor: '' } }, 'expected header constructor, found none'],
    [{ body: '^ready$' }, 'expected body to match "^ready$", found "not ready"', 'not ready'],
    [{ json: { '/status': 'UP', '/db/0': { error: null, lag: 0 }, '/a~1b/~0': true, '': document } }, undefined],
    [{ json: { '/status': 'DOWN' } }, 'expected json /status to be "DOWN", found "UP"'],
    [{ json: { '/db/0/lag': '0' } }, 'expected json /db/0/lag to be "0", found 0'],
    [{ json: { '/db/0/absent': null } }, 'expected json /db/0/absent to be null, found nothing'],
    [{ json: { '/db/length': 1 } }, 'expected json /db/length to be 1, found nothing'],
    [
      { json: { '/0': 1 } },
      'expected json /0 to be 1, found a list of length 1',
      `${'['.repeat(1e5)}${']'.repeat(1e5)}`,
    ],
    [{ json: { '/status': 'UP' } }, 'expected json, found "<html>"', '<html>'],
    [{ json: { '': 0 } }, 'expected json of at most 262144 bytes, found a longer body', `0${' '.repeat(262_144)}`],
  ]
  for (const [expect, mismatch, body] of cases) {
    const received = { ...response, ...(body !== undefined && { body: Buffer.from(body) }) }
    t.equal(findMismatch(expectationsOf(expect), received), mismatch, JSON.stringify(expect))
  }
  t.match(
    findMismatch({ body: '(a|b){500}c' }, { ...response, body: Buffer.alloc(262_144, 'x') }),
    /^expected the first \d{4} bytes of the body to match/,
    'a large regular expression searches only a prefix of the body',
  )
})

t.test('the "expect" conditions of an HTTP check on status, headers, body and latency decide its result', async t => {
  const server = createServer(({ url = '' }, response) => {
    if (url === '/endless') response.write(`ready${'.'.repeat(300_000)}`)
    else if (url === '/stalled') response.write('ready')
    else response.writeHead(Number(url.slice(1)), { location: '/200' }).end('{"status":"UP"}')
  })
  const base = `http://127.0.0.1:${await listening(t, server)}`
  const cases: [string, Expect, string, string, string?][] = [
    [
      '/401',
      { status: ['2xx', 401], json: { '/status': 'UP' } },
      'passing',
      '401 Unauthorized, as expected (status, json).',
    ],
    ['/200', { json: { '/status': 'up' } }, 'critical', '200 OK, expected json /status to be "up", found "UP".'],
    ['/503', { body: 'UP' }, 'critical', '503 Service Unavailable Output'],
    ['/429', { body: 'DOWN' }, 'warning', '429 Too Many Requests Output'],
    ['/429', { status: [200] }, 'critical', '429 Too Many Requests, expected status 200, found 429.'],
    [
      '/302',
      { status: [302], headers: { Location: '^/200$' } },
      'passing',
      '302 Found, as expected (status, headers).',
    ],
    ['/200', {}, 'passing', '200 OK Output'],
    ['/302', { status: [200] }, 'passing', '200 OK, as expected (status).'],
    ['/endless', { body: '^ready' }, 'passing', '200 OK, as expected (body).', '1h'],
    ['/stalled', { max_latency: '1ms' }, 'critical', '200 OK, expected max_latency 1ms, found', '1s'],
  ]
  for (const [path, expect, status, output, timeout = '1m'] of cases) {
    const result = await kinds.http.run(http.options({ http: base + path, expect, timeout }), context())
    t.match(result, { status, output: `HTTP GET ${base}${path}: ${output}` }, `${path} ${JSON.stringify(expect)}`)
  }
})

t.test('the "expect" conditions of an HTTP check see the decompressed body, and fail if it is cut off', async t => {
  const up = '{"status":"UP"}'
  const long = `ready${'.'.repeat(5_000_000)}!`
  const bodies: Record<string, readonly [body: Buffer | string, coding?: string]> = {
    plain: [up],
    long: [long],
    gzip: [gzipSync(up), 'GZIP'],
    deflate: [deflateSync(up), 'deflate'],
    br: [brotliCompressSync(up), 'br'],
    bomb: [gzipSync(long), 'gzip'],
    damaged: [gzipSync(up).subarray(0, -4), 'gzip'],
    empty: ['', 'gzip'],
    mislabelled: [up, 'utf-8'],
  }
  const server = createServer(({ url = '' }, response) => {
    const [, name = '', ending] = url.split('/')
    const [body = '', coding = 'identity'] = bodies[name] ?? []
    response.setHeader('content-encoding', coding)
    if (ending === undefined) response.end(body)
    else response.write(body, () => ending === 'cut' && response.socket?.end())
  })
  const base = `http://127.0.0.1:${await listening(t, server)}`
  const json = { '/status': 'UP' }
  const timed = { max_latency: '1h' }
  const cases: [path: string, Expect, mismatch?: string | undefined, isContainerCheck?: boolean][] = [
    ...['gzip', 'deflate', 'br', 'mislabelled'].map((name): [string, Expect] => [name, { json, ...timed }]),
    ['empty', { body: '^$' }],
    ['bomb', { body: '^ready', ...timed }],
    ['long', { body: '^ready', ...timed }],
    ['plain/cut', { status: [200] }],
    ['plain/cut', {}],
    ['bomb', { json }, 'json of at most 262144 bytes'],
    ['long', { body: '^[^!]*$' }, 'the first'],
    ['damaged', { json }, 'a whole response, found one that is not valid gzip'],
    ['plain/cut', { json }, 'a whole response, found one that broke off'],
    ['gzip/cut', { body: 'UP' }, 'a whole response, found one that broke off'],
    ['plain/cut', timed, 'max_latency 1h0m0s, found a response that broke off'],
    ['long/cut', { body: '^ready', ...timed }, 'max_latency 1h0m0s, found a response that broke off'],
    ['bomb/cut', { body: '^ready', ...timed }, 'max_latency 1h0m0s, found a response that broke off'],
    ['plain/open', timed, 'max_latency 1h0m0s, found a response that did not end'],
    ['long', timed, 'max_latency 1h0m0s, found a response that is longer than 262144 bytes', true],
  ]
  for (const [path, expect, mismatch, isContainerCheck = false] of cases) {
    const options = http.options({ http: `${base}/${path}`, expect, timeout: path.endsWith('open') ? '1s' : '1m' })
    const result = await kinds.http.run(options, { ...context(), isContainerCheck })
    const expected =
      mismatch === undefined ? { status: 'passing' } : { status: 'critical', output: `expected ${mismatch}` }
    t.match(result, expected, `${path} ${JSON.stringify(expect)}`)
  }
})

t.test('invalid "expect" conditions of an HTTP check are errors in a file and in an API request', async t => {
  const cases: [Partial<WrittenCheck>, string, string][] = [
    [{ expect: { status: [] } }, 'expect.status', 'no response can pass'],
    [{ expect: { status: [200, '20x'] } }, 'expect.status.1', '"20x" is not a status code or class'],
    [{ expect: { status: Array<number>(33).fill(200) } }, 'expect.status', '33 entries, at most 32'],
    [{ expect: { body: '(?=a)' } }, 'expect.body', 'error parsing regexp'],
    [{ expect: { headers: { A: '*' } } }, 'expect.headers.A', 'error parsing regexp'],
    [{ expect: { json: { status: 'UP' } } }, 'expect.json.status', 'is not a JSON Pointer'],
    [{ expect: { max_latency: '0s' } }, 'expect.max_latency', 'must be above 0'],
    [{ expect: { body: 'a' }, method: 'HEAD' }, 'expect', 'has no body'],
    [{ expect: { body: 'a' }, http: '', tcp: 'localhost:1' }, 'expect', 'only an http check'],
  ]
  for (const [keys, path, message] of cases) {
    const check = { name: 'c', http: 'http://localhost/', interval: '1s', ...keys }
    const { problems } = completeCheck(check, limits)
    t.match(problems, [{ severity: 'error', message }], message)
    t.strictSame(
      problems.map(problem => problem.path.join('.')),
      [path],
    )
    t.throws(() => checkFromApi(check, limits), { status: 400, message })
  }
})

t.test("the API accepts and returns the keys of an HTTP check's Expect field in CamelCase", async t => {
  const Expect = { Status: [401], Body: 'a', Headers: { A: 'b' }, JSON: { '/a': null }, MaxLatency: '1s' }
  const { kind, written } = checkFromApi({ Name: 'c', HTTP: 'http://localhost/', Interval: '1s', Expect }, limits)
  t.hasStrict(kind, {
    expect: { status: ['401'], body: 'a', headers: { A: 'b' }, json: { '/a': null }, maxLatency: 1000 },
  })
  t.strictSame(written.Expect, Expect)
})
