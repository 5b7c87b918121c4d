import type { Test } from 'tap'
import t from 'tap'
import { type RpcServer } from '../../src/cluster/rpc/index.js'
import type { Settings } from '../../src/config/index.js'
import type { RouteDeps } from '../../src/http/deps.js'
import { methods, type Endpoint } from '../../src/http/route.js'
import { allRoutes } from '../../src/http/routes/index.js'
import { testRpcServer } from '../support/rpc-server.js'
import { sendAsAgent, withheldBody } from '../support/send-as-agent.js'
import { serve, type Served } from './support/serve.js'
import { settingsWith } from './support/settings.js'

interface OnPorts extends Served {
  readonly rpc: RpcServer
}

/** An agent with its API behind both cluster ports. */
async function onPorts(t: Test, parts: Partial<Settings> = {}): Promise<OnPorts> {
  const served = await serve(t, parts)
  const listen = { bind: '127.0.0.1', port: 0, allowed: [] }
  const rpc = testRpcServer({
    lan: listen,
    wan: listen,
  })
  rpc.serveApi(served.server.serve)
  await rpc.start()
  t.teardown(() => rpc.close())
  return { ...served, rpc }
}

const speak = (port: number, method: string, path: string, body?: string | object) =>
  sendAsAgent(`127.0.0.1:${port}`, method, path, { body })

/** Every registered path, with `*` filled in, and its methods. No handler runs, so the dependencies can be empty. */
function registered(): readonly { readonly path: string; readonly methods: readonly string[] }[] {
  const named = (endpoint: Endpoint): readonly string[] => methods.filter(method => endpoint[method] !== undefined)
  return allRoutes({} as RouteDeps).flatMap(route => {
    const path = route.path.replace('*', 'x')
    return [
      { path, methods: named(route) },
      ...Object.entries(route.suffixes ?? {}).map(([ending, endpoint]) => ({
        path: `${path}${ending}`,
        methods: named(endpoint),
      })),
    ]
  })
}

// Deliberately independent of the route table, so that a new route must be classified correctly in both.
const ownedByNode = (path: string): boolean =>
  /^\/v1\/agent\/(?:(?:service|check)\/deregister\/|service\/maintenance\/|check\/history\/|overrides$|advisory-checks$|service\/x$)/.test(
    path,
  )
const ofOneAgent = (path: string): boolean =>
  path.startsWith('/v1/agent/') || ['/v1/event/list', '/v1/internal/ui/dns'].includes(path) || !path.startsWith('/v1/')

void t.test('the agent-to-agent ports accept only the API requests that agents forward to each other', async t => {
  const { rpc } = await onPorts(t)
  const all = registered()
  t.ok(all.length > 80, `${all.length} paths are registered`)
  for (const [name, port] of Object.entries(rpc.ports)) {
    for (const { path, methods } of all) {
      const passes = !ofOneAgent(path) || (name === 'lan' && ownedByNode(path))
      const outside = path.startsWith('/v1/') ? 403 : 404
      const { status } = await speak(port, 'OPTIONS', path)
      if (status !== (passes ? 200 : outside)) t.fail(`${name}: OPTIONS ${path} is ${status}`)
      if (passes) continue
      for (const method of methods) {
        const rejected = await speak(port, method, path, method === 'GET' ? undefined : withheldBody)
        if (rejected.status !== outside) t.fail(`${name}: ${method} ${path} is ${rejected.status}`)
      }
    }
    t.match(
      await speak(port, 'GET', '/v1/nothing'),
      { status: 403, body: 'this request cannot be forwarded between agents' },
      'an unknown path',
    )
    t.match(await speak(port, 'PUT', '/v1/%61gent/leave'), { status: 403 }, 'a percent-encoded path')
  }
})

void t.test('agent-local endpoints cannot be used over an agent-to-agent port', async t => {
  const { rpc, agent, put } = await onPorts(t, { enableScriptChecks: true })
  const script = JSON.stringify({ Name: 'x', Args: ['sh', '-c', 'id'], Interval: '1s' })
  for (const port of Object.values(rpc.ports)) {
    t.equal((await speak(port, 'PUT', '/v1/agent/check/register', script)).status, 403)
    t.equal((await speak(port, 'PUT', '/v1/agent/leave')).status, 403)
  }
  t.equal(agent.checks().size, 0)
  t.equal(
    (await put('/v1/agent/check/register', JSON.parse(script))).status,
    200,
    'the HTTP port of the same agent accepts the registration',
  )
})

void t.test('a cached agent-local response is not served on an agent-to-agent port', async t => {
  const { rpc, get } = await onPorts(t)
  for (const path of ['/v1/agent/services', '/v1/agent/checks', '/v1/catalog/nodes'])
    for (const round of ['built', 'cached']) t.equal((await get(path)).status, 200, `${path}, ${round}`)
  for (const port of Object.values(rpc.ports)) {
    t.equal((await speak(port, 'GET', '/v1/agent/services')).status, 403)
    t.equal((await speak(port, 'GET', '/v1/agent/checks')).status, 403)
    t.equal((await speak(port, 'GET', '/v1/catalog/nodes')).status, 200)
  }
})

void t.test('block_endpoints and allow_write_http_from also apply on the agent-to-agent ports', async t => {
  const guarded = (allowWriteHttpFrom: readonly string[]): Partial<Settings> => ({
    http: { ...settingsWith().http, blockEndpoints: ['/v1/kv/secret'], allowWriteHttpFrom },
  })
  const strict = await onPorts(t, guarded(['192.0.2.7/32']))
  const open = await onPorts(t, guarded(['127.0.0.0/8']))
  for (const which of ['lan', 'wan'] as const) {
    const rejected = await speak(strict.rpc.ports[which], 'PUT', '/v1/kv/a', withheldBody)
    t.match(rejected, { status: 403, body: 'Access is restricted' }, `${which}: before a body is read`)
    t.equal((await speak(strict.rpc.ports[which], 'PUT', '/v1/agent/service/deregister/x')).status, 403)
    t.equal((await speak(strict.rpc.ports[which], 'GET', '/v1/catalog/nodes')).status, 200, 'reads are allowed')
    t.strictSame(await speak(open.rpc.ports[which], 'PUT', '/v1/kv/a', which), { status: 200, body: 'true' })
    t.equal(Buffer.from(open.catalog.kv.get('a')?.value ?? []).toString(), which)
    for (const method of ['GET', 'PUT', 'DELETE']) {
      t.match(
        await speak(open.rpc.ports[which], method, '/v1/kv/secret/x'),
        { status: 403, body: 'Endpoint is blocked by agent configuration' },
        `${which}: ${method}`,
      )
    }
  }
  t.equal(strict.catalog.kv.get('a'), undefined)
})
