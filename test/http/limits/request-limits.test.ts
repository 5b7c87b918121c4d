import t from 'tap'
import type { Settings } from '../../../src/config/index.js'
import { FairLimiter } from '../../../src/lib/async/fair-limiter.js'
import { FakeClock } from '../../support/fake-clock.js'
import type { Reply } from '../support/send-request.js'
import { serve } from '../support/serve.js'
import { client, server } from '../support/server-and-client.js'
import { settingsWith } from '../support/settings.js'

const limited = (requestLimits: Settings['limits']['requestLimits']) => ({
  limits: { ...settingsWith().limits, requestLimits },
})

async function statuses(count: number, send: () => Promise<Reply>): Promise<readonly number[]> {
  const found = []
  for (let i = 0; i < count; i++) found.push((await send()).status)
  return found
}

void t.test('reads and writes over their rate limits are rejected until the limit refills', async t => {
  const clock = new FakeClock()
  const { get, put } = await serve(t, limited({ mode: 'enforcing', readRate: 2, writeRate: 0.2 }), { clock })
  t.strictSame(await statuses(4, () => get('/v1/catalog/nodes')), [200, 200, 429, 429], 'cached responses count')
  t.equal((await put('/v1/kv/a', '1')).status, 200)
  t.match(await put('/v1/kv/a', '2'), { status: 429, body: 'rate limit exceeded', headers: { 'retry-after': '5' } })
  for (const path of ['/v1/agent/self', '/v1/status/leader', '/v1/operator/usage'])
    t.equal((await get(path)).status, 200, `${path} is exempt`)
  await clock.advance(5000)
  t.equal((await get('/v1/kv/a?raw')).body, '1')
  t.equal((await put('/v1/kv/a', '2')).status, 200)
})

void t.test('permissive rate limiting only logs excess requests, and a reload changes the limits', async t => {
  const { get, put, logs, server, settings } = await serve(
    t,
    limited({ mode: 'permissive', readRate: 0, writeRate: 0 }),
  )
  t.strictSame(await statuses(2, () => get('/v1/catalog/nodes')), [200, 200])
  t.match(JSON.stringify(logs), /exceeded the rate limit/)
  server.update({ ...settings, ...limited({ mode: 'enforcing', readRate: 0, writeRate: -1 }) })
  t.match(await get('/v1/catalog/nodes'), { status: 429, headers: { 'retry-after': '60' } })
  t.strictSame(await statuses(2, () => put('/v1/kv/a')), [200, 200])
})

void t.test("a server's rate limits apply to forwarded requests; a client agent ignores its own limits", async t => {
  const none = limited({ mode: 'enforcing', readRate: 0, writeRate: 0 })
  const upstream = await server(t)
  const { get, put } = await client(t, [upstream.address], none)
  t.equal((await put('/v1/kv/a')).status, 200)
  upstream.server.update({ ...upstream.settings, ...none })
  for (const reply of [await get('/v1/kv/a'), await put('/v1/kv/a')])
    t.match(reply, { status: 429, headers: { 'retry-after': '60' } })
})

const as = (token: string) => ({ headers: { 'x-consul-token': token } })

void t.test('a server rejects the heaviest caller first, names it, and still renews its sessions', async t => {
  const limits = limited({ mode: 'enforcing', readRate: -1, writeRate: 10 })
  const { put, server } = await serve(t, limits, { clock: new FakeClock() })
  t.equal((await statuses(20, () => put('/v1/kv/a', '1', as('heavy')))).at(-1), 429)
  t.strictSame(await statuses(3, () => put('/v1/kv/a', '1', as('light'))), [200, 200, 200])
  t.equal((await put('/v1/session/renew/00000000-0000-0000-0000-000000000000', '', as('heavy'))).status, 404)
  t.match(server.problems(), [{ code: 'rate-limited', subject: '127.0.0.1', cause: /write_rate/ }])
  t.equal(server.problems().length, 1)
})

void t.test('rpc_rate limits what a client agent forwards, but not what it serves itself', async t => {
  const upstream = await server(t)
  const rpcLimiter = new FairLimiter(new FakeClock())
  rpcLimiter.limit = { rate: 1, burst: 5 }
  const { get, server: agent } = await client(t, [upstream.address], { rpcLimiter })
  t.strictSame(await statuses(6, () => get('/v1/catalog/nodes', as('heavy'))), [200, 200, 200, 200, 200, 429])
  t.equal(upstream.forwarded().length, 5)
  t.match(await get('/v1/kv/a', as('heavy')), { body: 'RPC rate limit exceeded', headers: { 'retry-after': '1' } })
  for (const path of ['/v1/agent/self', '/v1/status/leader', '/v1/health/service/web?cached'])
    t.equal((await get(path, as('heavy'))).status, 200, `${path} is exempt`)
  t.equal((await get('/v1/catalog/nodes', as('light'))).status, 200)
  t.match(agent.problems(), [{ code: 'rate-limited', cause: /limits\.rpc_rate/ }])
})
