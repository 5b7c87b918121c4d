import t from 'tap'
import type { Route } from '../../src/http/route.js'
import { Router } from '../../src/http/server/router.js'

const routes = [
  '/',
  '/v1/kv/*',
  '/v1/agent/self',
  '/v1/agent/service/*',
  '/v1/agent/service/register',
  '/v1/agent/service/deregister/*',
  '/v1/query',
  '/v1/query/*',
].map((path): Route => ({ path, accepts: 'local' }))

const cases: readonly (readonly [path: string, endpoint: string | undefined])[] = [
  ['/', '/'],
  ['/v1', undefined],
  ['/v1/', undefined],
  ['/v1/agent/self', '/v1/agent/self'],
  ['/v1/agent/self/', undefined],
  ['/v1/Agent/self', undefined],
  ['/v1/kv/', '/v1/kv/*'],
  ['/v1/kv/a/b/', '/v1/kv/*'],
  ['/v1/kv/a%2Fb', '/v1/kv/*'],
  ['/v1/kv%2Fa', undefined],
  ['/v1/%6Bv/a', '/v1/kv/*'],
  ['/v1/%256Bv/a', undefined],
  ['/v1/query', '/v1/query'],
  ['/v1/query/', '/v1/query/*'],
  ['/v1/agent/service/register', '/v1/agent/service/register'],
  ['/v1/agent/service/registers', '/v1/agent/service/*'],
  ['/v1/agent/service/register/x', '/v1/agent/service/*'],
  ['/v1/agent/service/deregister/x', '/v1/agent/service/deregister/*'],
  ['/v1/agent/service/%64eregister/x', '/v1/agent/service/deregister/*'],
  ['/v1/agent/self#x', '/v1/agent/self'],
  ['/v1/agent/self#/x', '/v1/agent/self'],
  ['/v1/kv#/x', undefined],
]

for (const [path, endpoint] of cases) {
  t.test(`a request for ${path} is routed to ${endpoint ?? 'no endpoint'}`, async t => {
    const { path: read, route } = new Router(routes).locate(path)
    t.equal(read.kind, 'ok')
    t.equal(route?.path, endpoint)
  })
}

const moves: readonly (readonly [target: string, to: string])[] = [
  ['/v1/kv', '/v1/kv/'],
  ['/v1/kv?recurse&x=?', '/v1/kv/?recurse&x=?'],
  ['/v1/%6Bv?keys', '/v1/%6Bv/?keys'],
  ['/v1/agent/service', '/v1/agent/service/'],
  ['/v1/agent/service/deregister', '/v1/agent/service/deregister/'],
  ['/v1//kv', '/v1/kv'],
]

for (const [target, to] of moves) {
  t.test(`a request for ${target} is redirected to ${to}`, async t => {
    t.strictSame(new Router(routes).locate(target), { path: { kind: 'moved', to }, route: undefined })
  })
}

t.test('the router rejects two endpoints with the same path', async t => {
  t.throws(() => new Router([...routes, { path: '/v1/kv/*', accepts: 'local' }]), /two endpoints at \/v1\/kv\/\*/)
})
