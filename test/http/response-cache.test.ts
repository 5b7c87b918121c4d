import { unfiltered } from '../../src/policy/index.js'
import t from 'tap'
import { gunzipSync } from 'node:zlib'
import type { Topic } from '../../src/catalog/index.js'
import { systemClock } from '../../src/lib/async/clock.js'
import { HttpServer } from '../../src/http/index.js'
import { acceptsGzip, PreparedBody } from '../../src/http/response/prepared-body.js'
import { RequestQuery } from '../../src/http/request/query.js'
import { contentKey } from '../../src/http/reads/reads.js'
import { ResponseCache } from '../../src/http/reads/response-cache.js'
import { serve, type Served } from './support/serve.js'
import { consulVersions } from '../../src/consul-version.js'
import fc from '../support/fast-check.js'

interface MovingTopic extends Topic {
  index: Topic['index']
}

const topicAt = (index: number): MovingTopic => ({ name: 'test', index: index as Topic['index'] })
const bodyOf = (topic: Topic, text: string): PreparedBody =>
  new PreparedBody({ status: 200, type: 'application/json', bytes: Buffer.from(text) }, topic, topic.index)

void t.test('the HTTP response cache respects its size limits and retains frequently used entries', t => {
  const limits = { bodies: 8, bytes: 100_000, urlsPerBody: 2, urlLength: 64 }
  fc.assert(
    fc.property(fc.array(fc.tuple(fc.nat(30), fc.nat(3), fc.nat(20_000)), { maxLength: 200 }), steps => {
      const cache = new ResponseCache(limits)
      const topic = topicAt(1)
      for (const [key, url, size] of steps) {
        const body = cache.body(`k${key}`) ?? bodyOf(topic, 'x'.repeat(size))
        if (cache.body(`k${key}`) === undefined) cache.cacheBody(`k${key}`, body)
        cache.cacheResponse(`/${key}/${url}`, `k${key}`, { body, accepts: 'forwarded', plain: [], gzip: 'small' })
        const { bodies, urls, bytes } = cache.usage
        t.ok(
          bodies <= limits.bodies && bytes <= limits.bytes && urls <= bodies * limits.urlsPerBody && bytes >= 0,
          JSON.stringify(cache.usage),
        )
        const cached = cache.response(`/${key}/${url}`)
        t.ok(cached === undefined || cached.body === cache.body(`k${key}`), 'no response outlives its body')
      }
      cache.clear()
      t.strictSame(cache.usage, { bodies: 0, urls: 0, bytes: 0 })
    }),
    { numRuns: 60 },
  )

  const cache = new ResponseCache(limits)
  const topic = topicAt(1)
  cache.cacheBody('used', bodyOf(topic, 'x'))
  for (let i = 0; i < 100; i++) {
    t.ok(cache.body('used'), `after ${i} others`)
    cache.cacheBody(`other${i}`, bodyOf(topic, 'y'))
  }
  topic.index = 2 as Topic['index']
  t.equal(cache.body('used'), undefined, 'a body is stale once the index of its topic advances')
  t.end()
})

const request = (path: string, search: string, pretty = false) => ({
  path,
  query: new RequestQuery(search),
  pretty,
  consul: consulVersions['1.10'],
})

void t.test('the response cache key depends only on the query parameters that affect the content', t => {
  const key = (search: string): string =>
    contentKey(request('/v1/health/service/web', search), ['filter', 'near', 'node-meta', 'passing', 'tag'], unfiltered)
  t.equal(key('index=5&wait=1s&stale&token=secret&dc=dc1'), key(''), 'these do not affect the content')
  t.equal(
    new Set(
      [
        '',
        'passing',
        'passing=false',
        'tag=a',
        'tag=a&tag=b',
        'tag=a%26tag=b',
        'near=_agent',
        'node-meta=a:b',
        'node-meta=a:b&tag=a',
        'filter=x',
        'muster-from=dc2',
      ].map(key),
    ).size,
    11,
  )
  for (const [one, other] of [
    ['x=1', 'x=2'],
    ['tag=a&tag=b', 'tag=b&tag=a&tag=a'],
    ['near=a&near=b', 'near=a'],
    ['passing&tag=a&raw', 'tag=a&passing'],
    ['recurse=1', ''],
  ]) {
    t.equal(key(one ?? ''), key(other ?? ''), `${one} is equivalent to ${other}`)
  }
  const list = (search: string): string => contentKey(request('/v1/kv/a', search), ['recurse'], unfiltered)
  t.equal(list('recurse=1'), list('recurse&x=3'), 'the value of a flag is ignored')
  t.not(contentKey(request('/a', '', true), [], unfiltered), contentKey(request('/a', ''), [], unfiltered))
  t.end()
})

void t.test('an Accept-Encoding header allows gzip only if it lists gzip with a nonzero quality', t => {
  const cases: readonly [string | undefined, boolean][] = [
    [undefined, false],
    ['', false],
    ['gzip', true],
    ['deflate, gzip;q=1.0, *;q=0.5', true],
    ['gzip;q=0', false],
    ['gzip; q=0.000', false],
    ['gzip;q=0.1', true],
    ['x-gzip', false],
    ['identity', false],
    ['GZIP', true],
  ]
  for (const [header, expected] of cases) t.equal(acceptsGzip(header), expected, String(header))
  t.end()
})

void t.test('large responses are gzipped on request, with the same content whether cached or not', async t => {
  const { put, get } = await serve(t)
  for (let i = 0; i < 30; i++)
    await put('/v1/catalog/register', { Node: `n${i}`, Address: '192.0.2.1', Service: { Service: 'web', Port: i } })
  const gzip = { headers: { 'accept-encoding': 'gzip' } }
  for (const path of ['/v1/health/service/web', '/v1/agent/self']) {
    const plain = await get(path)
    t.equal(plain.headers['content-encoding'], undefined)
    for (let round = 0; round < 3; round++) {
      const packed = await get(path, gzip)
      t.equal(packed.headers['content-encoding'], 'gzip', `${path} ${round}`)
      t.equal(packed.headers['content-length'], String(packed.bytes.length))
      t.ok(packed.bytes.length < plain.bytes.length / 2)
      if (path !== '/v1/agent/self') t.equal(gunzipSync(packed.bytes).toString(), plain.body)
    }
    t.equal((await get(path)).headers['content-encoding'], undefined, 'not gzipped unless requested')
  }
  t.equal((await get('/v1/catalog/service/none', gzip)).headers['content-encoding'], undefined, 'a small body')
})

type Step = readonly ['write', number, number, string] | readonly ['drop', number, number] | readonly ['read', number]

const paths = [
  '/v1/health/service/web',
  '/v1/health/service/web?passing',
  '/v1/health/service/web?passing&stale',
  '/v1/health/service/db?tag=t1',
  '/v1/catalog/service/web',
  '/v1/catalog/service/web?near=n1',
  '/v1/catalog/nodes',
  '/v1/catalog/nodes?node-meta=k:v0',
  '/v1/catalog/services',
  '/v1/catalog/services?node-meta=k:v1',
  '/v1/catalog/node/n0',
  '/v1/catalog/node-services/n1',
  '/v1/health/node/n0',
  '/v1/health/checks/web',
  '/v1/health/checks/web?node-meta=k:v1',
  '/v1/health/state/critical',
  '/v1/health/state/any?node-meta=k:v0',
  '/v1/internal/ui/nodes',
  '/v1/internal/ui/services',
  '/v1/internal/ui/node/n1',
  '/v1/catalog/service/absent',
]

void t.test('a cached HTTP response always equals a freshly built response', async t => {
  const step: fc.Arbitrary<Step> = fc.oneof(
    fc.tuple(fc.constant('write' as const), fc.nat(2), fc.nat(3), fc.constantFrom('passing', 'critical')),
    fc.tuple(fc.constant('drop' as const), fc.nat(2), fc.nat(3)),
    fc.tuple(fc.constant('read' as const), fc.nat(paths.length - 1)),
  )
  const caching = await serve(t)
  await fc.assert(
    fc.asyncProperty(fc.array(step, { maxLength: 25 }), async steps => {
      for (const one of steps) await run(caching, one)
      const cached = await Promise.all(paths.map(async path => (await caching.get(path)).body))
      const again = await Promise.all(paths.map(async path => (await caching.get(path)).body))
      // A new server has cached nothing, not even fragments of responses.
      const newcomer = new HttpServer({
        ...caching,
        stopAgent: () => Promise.resolve(undefined),
        enroll: () => Promise.resolve(false),
        clock: systemClock,
        random: () => 0,
        alwaysCurrent: true,
      })
      const fresh = await Promise.all(
        paths.map(async path => (await newcomer.get(path, new AbortController().signal)).body),
      )
      for (const [i, path] of paths.entries()) {
        if (cached[i] !== fresh[i] || again[i] !== fresh[i])
          throw new Error(`${path}: cached ${cached[i] ?? ''}, fresh ${fresh[i] ?? ''}`)
      }
    }),
    { numRuns: 40 },
  )
})

async function run({ put, get }: Served, step: Step): Promise<void> {
  if (step[0] === 'read') {
    await get(paths[step[1]] ?? '')
    return
  }
  const [kind, node, which] = step
  const service = ['web', 'db', 'cache', 'absent'][which] ?? ''
  if (kind === 'drop')
    await put('/v1/catalog/deregister', which === 3 ? { Node: `n${node}` } : { Node: `n${node}`, ServiceID: service })
  else {
    await put('/v1/catalog/register', {
      Node: `n${node}`,
      Address: `192.0.2.${which}`,
      NodeMeta: { k: `v${which % 2}` },
      Service: { Service: service, Tags: [`t${which}`], Port: node },
      Checks: [
        { Name: 'node', Status: step[3] },
        { CheckID: `c-${service}`, Name: 'c', Status: step[3], ServiceID: service },
      ],
    })
  }
}
