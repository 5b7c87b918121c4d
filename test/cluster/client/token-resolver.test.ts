import t from 'tap'
import { checkPermission } from '../../../src/policy/index.js'
import { RemoteTokenResolver } from '../../../src/cluster/index.js'
import { ClusterChange } from '../../../src/cluster/client/cluster-change.js'
import { pause } from '../../../src/lib/async/pause.js'
import { MusterError } from '../../../src/lib/errors.js'
import { FakeClock } from '../../support/fake-clock.js'

type Options = ConstructorParameters<typeof RemoteTokenResolver>[0]

const reads = {
  accessor: 'a1',
  defaultPolicy: 'deny',
  parts: [{ id: 'p1', policy: 'readers', rules: 'node_prefix "" { policy = "read" }', language: 'current' }],
}
const gone = new MusterError('CLUSTER_UNREACHABLE', 'no server answers')
const unknown = new MusterError('ACL_NOT_FOUND', 'ACL not found', { status: 403 })

/** Creates a token resolver and a fake server that returns or throws `server.response`. */
function setUp(overrides: Partial<Options> = {}) {
  const clock = new FakeClock()
  const calls: string[] = []
  const server = { response: reads as object, delay: 0, isDown: false, isKnown: true }
  const clusterChange = new ClusterChange(clock)
  const resolver = new RemoteTokenResolver({
    pool: {
      clusterChange,
      get isDown() {
        return server.isDown
      },
      get isEmpty() {
        return !server.isKnown
      },
      call: async (_method, _body, { token = '' } = {}) => {
        calls.push(token)
        await (server.delay > 0 ? pause(clock, server.delay) : Promise.resolve())
        if (server.response instanceof Error) throw server.response
        return server.response
      },
    },
    ttl: 30_000,
    downPolicy: 'extend-cache',
    defaultPolicy: 'deny',
    clock,
    ...overrides,
  })
  const sees = async (secret = 'x'): Promise<boolean> =>
    (await resolver.of(secret)).authorizer.allows('node', 'read', 'n1')
  return { clock, calls, server, resolver, sees, clusterChange }
}

void t.test('concurrent lookups of an ACL token share one RPC, and the result is cached for its TTL', async t => {
  const { clock, calls, resolver } = setUp()
  const found = await Promise.all(Array.from({ length: 50 }, async () => resolver.of('x')))
  t.strictSame(calls, ['x'])
  t.match(found[0], { secret: 'x', token: { accessor: 'a1' }, unrestricted: false })
  t.equal(found[0]?.authorizer.allows('node', 'read', 'n1'), true)
  t.equal(found[0]?.authorizer.allows('node', 'write', 'n1'), false)
  await clock.advance(29_000)
  t.notOk(resolver.of('x') instanceof Promise, 'the cached token is returned synchronously')
  await clock.advance(2000)
  await resolver.of('x')
  t.strictSame(calls, ['x', 'x'])
})

void t.test('a cached ACL token stops working at its expiry time, or one cache TTL after its deletion', async t => {
  const { clock, server, sees } = setUp()
  t.equal(await sees(), true)
  server.response = unknown
  await clock.advance(31_000)
  await t.rejects(sees(), { code: 'ACL_NOT_FOUND' })
  server.response = { ...reads, expires: clock.now() + 5000 }
  await clock.advance(1001)
  t.equal(await sees(), true, 'a failed lookup is cached only briefly')
  await clock.advance(5000)
  server.response = gone
  t.equal(await sees(), false, 'the down policy does not extend an expired token')
})

void t.test('the ACL down policy decides the permissions of a token while no server responds', async t => {
  const cases = [
    { downPolicy: 'extend-cache', known: true, fresh: false },
    { downPolicy: 'async-cache', known: true, fresh: false },
    { downPolicy: 'allow', known: true, fresh: true },
    { downPolicy: 'deny', known: false, fresh: false },
  ] as const
  for (const { downPolicy, known, fresh } of cases) {
    const { clock, calls, server, sees } = setUp({ downPolicy })
    await sees()
    server.response = gone
    await clock.advance(31_000)
    t.equal(await sees(), known, `${downPolicy}, cached token`)
    t.equal(await sees('y'), fresh, `${downPolicy}, uncached token`)
    const before = calls.length
    await sees('y')
    t.equal(calls.length, before, 'a lookup that just failed is not repeated')
  }
  const { server, sees } = setUp({ defaultPolicy: 'allow' })
  server.response = gone
  t.equal(await sees(), true, 'without a cached token, the default policy applies')
})

void t.test('an ACL token that was used before the agent had joined works as soon as a server is known', async t => {
  const { server, sees } = setUp()
  Object.assign(server, { response: gone, isDown: true, isKnown: false })
  t.equal(await sees(), false)
  Object.assign(server, { response: reads, isDown: false, isKnown: true })
  t.equal(await sees(), true)
})

void t.test('ACL down policy async-cache returns a cached token at once, and refreshes it afterward', async t => {
  const { clock, calls, server, resolver, sees } = setUp({ downPolicy: 'async-cache' })
  await sees()
  server.response = unknown
  await clock.advance(31_000)
  t.match(resolver.of('x'), { token: { accessor: 'a1' } })
  t.equal(calls.length, 2)
  await new Promise(setImmediate)
  await t.rejects(sees(), { code: 'ACL_NOT_FOUND' }, 'the next lookup sees the deletion')
})

void t.test('refreshing an ACL token replaces its cached permissions, unless no server responds', async t => {
  const { server, resolver, sees } = setUp({ downPolicy: 'deny' })
  t.equal(await sees(), true)
  server.response = gone
  await resolver.refresh('x')
  t.equal(await sees(), true)
  server.response = { ...reads, parts: [] }
  await resolver.refresh('x')
  t.equal(await sees(), false)
})

void t.test('the hint of an ACL denial explains when no server could be reached to resolve the token', async t => {
  const { server, resolver } = setUp()
  server.response = gone
  const caller = await resolver.of('x')
  t.throws(
    () => {
      checkPermission(caller, 'key', 'read', 'a')
    },
    { message: 'Permission denied', hint: /^no server could be reached/ },
  )
})

for (const [downPolicy, firstWait, isAllowed] of [
  ['extend-cache', 500, true],
  ['async-cache', 0, true],
  ['deny', 9000, false],
] as const) {
  void t.test(`ACL down policy ${downPolicy}: token lookups do not wait for servers known to be down`, async t => {
    const { clock, server, sees } = setUp({ downPolicy })
    await sees()
    await clock.advance(31_000)
    Object.assign(server, { response: gone, delay: 9000 })
    const timed = async (ms: number): Promise<readonly [boolean, number]> => {
      const start = clock.monotonic()
      const [result] = await Promise.all([
        sees().then(may => [may, clock.monotonic() - start] as const),
        clock.advance(ms),
      ])
      return result
    }
    t.strictSame(await timed(9000), [isAllowed, firstWait])
    server.isDown = true
    for (let i = 0; i < 30; i++) t.strictSame(await timed(700), [isAllowed, 0])
    await clock.advance(20_000)
    Object.assign(server, { response: unknown, delay: 0, isDown: false })
    await sees().catch(() => undefined)
    await clock.advance(0)
    await t.rejects(sees(), { code: 'ACL_NOT_FOUND' }, 'a revocation takes effect when the servers are back')
  })
}

void t.test('a client agent refreshes a cached ACL token that is in use before the cache entry expires', async t => {
  const { clock, server, resolver, calls } = setUp({ downPolicy: 'deny' })
  await resolver.of('x')
  server.delay = 2000
  for (let second = 1; second <= 90; second++) {
    await clock.advance(1000)
    if (resolver.of('x') instanceof Promise) t.fail(`a request waits after ${second} s`)
  }
  t.equal(calls.length, 4)
})

void t.test(
  'while the servers are down, an ACL token past its cache TTL is returned from the cache synchronously',
  async t => {
    let now = 0
    const clock = { now: () => now, monotonic: () => ++now, after: () => ({ cancel: () => undefined }) }
    const { server, resolver } = setUp({ clock })
    await resolver.of('x')
    now += 31_000
    Object.assign(server, { response: gone, isDown: true })
    t.notOk(resolver.of('x') instanceof Promise)
  },
)

void t.test('ACL down policy deny denies everything during an outage, even if the default policy is allow', async t => {
  const { server, sees } = setUp({ downPolicy: 'deny', defaultPolicy: 'allow' })
  server.response = gone
  t.equal(await sees(), false)
})

void t.test("a client agent applies the server's default policy and legacy rules to an ACL token", async t => {
  const { server, resolver, sees } = setUp()
  server.response = { defaultPolicy: 'allow', parts: [] }
  t.equal(await sees('open'), true)
  const legacy = { id: 'p2', policy: 'old', rules: 'node "n" { policy = "read" }', language: 'legacy' }
  server.response = { ...reads, parts: [legacy] }
  t.equal(await sees('legacy'), true, 'a legacy rule matches by prefix')
  t.strictSame([resolver.secretOf('a1'), resolver.secretOf('a2')], ['legacy', undefined])
  for (const key of ['id', 'policy', 'rules']) {
    server.response = { ...reads, parts: [{ ...legacy, [key]: 1 }] }
    t.hasStrict(await resolver.of(key), { unresolved: true }, `a response with an invalid ${key}`)
  }
})

void t.test('after a change of cluster, a valid token stays valid until the held data is released', async t => {
  const { clock, server, sees, clusterChange } = setUp()
  t.equal(await sees(), true)
  server.response = unknown
  clusterChange.start('new', 8000)
  await clock.advance(34_000)
  t.equal(await sees(), true)
  await t.rejects(sees('other'), { code: 'ACL_NOT_FOUND' })
  t.match(clusterChange.problems(), [{ code: 'cluster-changed' }])
  await clock.advance(1000)
  await t.rejects(sees(), { code: 'ACL_NOT_FOUND' })
  t.strictSame(clusterChange.problems(), [])
})

void t.test('an expired ACL token counts as invalid, and async-cache waits for the servers to reject it', async t => {
  const { clock, server, resolver, sees } = setUp({ downPolicy: 'async-cache', defaultPolicy: 'allow' })
  server.response = { ...reads, expires: clock.now() + 5000 }
  await sees()
  t.match(resolver.lastResolution('x'), { accessor: 'a1' })
  await clock.advance(5000)
  t.equal(resolver.lastResolution('x'), 'invalid')
  server.response = unknown
  await t.rejects(sees(), { code: 'ACL_NOT_FOUND' })
})

void t.test('the cache of ACL tokens is bounded in bytes', async t => {
  const { server, resolver } = setUp()
  const secrets = Array.from({ length: 40 }, (_, at) => String(at).padEnd(1024 * 1024))
  server.response = unknown
  for (const secret of secrets) await resolver.prefetch(secret)
  t.equal(secrets.filter(secret => resolver.lastResolution(secret) === 'invalid').length, 32)
})
