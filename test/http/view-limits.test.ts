import t from 'tap'
import { register } from '../../src/catalog/index.js'
import { collectGarbage } from '../support/collect-garbage.js'
import { FakeClock } from '../support/fake-clock.js'
import { until } from '../support/until.js'
import { client, server } from './support/server-and-client.js'

const instance = (name: string, port = 80) =>
  register({ node: 'n1', address: '192.0.2.1', service: { name, port, tags: ['x'.repeat(10_000)] } })
const names = (count: number) => Array.from({ length: count }, (_, at) => `job-${at}`)

void t.test('names that are read once get only a few views, and a second or blocking read gets one', async t => {
  const s1 = await server(t)
  const c1 = await client(t, [s1.address], { clock: new FakeClock() })
  for (const name of names(300)) t.equal((await c1.get(`/v1/health/service/${name}?stale`)).body, '[]')
  t.strictSame([c1.views.size, s1.forwarded().length], [256, 44])
  await s1.catalog.execute(instance('web'))
  await c1.get('/v1/health/service/job-299?stale')
  await c1.get('/v1/health/service/web?index=1')
  t.strictSame([c1.views.size, s1.forwarded().length], [258, 44])
})

void t.test('watches beyond the limit of views are forwarded, and do not end the other watches', async t => {
  const s1 = await server(t)
  const c1 = await client(t, [s1.address], { maxExactViews: 5 })
  for (const name of names(20)) await s1.catalog.execute(instance(name))
  const watches = names(20).map(name => c1.get(`/v1/health/service/${name}?index=${s1.catalog.revision}`))
  await until('all are waiting', () => s1.forwarded().length === 15 && s1.hub.size.views === 5)
  for (const name of names(20)) await s1.catalog.execute(instance(name, 81))
  for (const watch of watches) t.match((await watch).json(), [{ Service: { Port: 81 } }])
})

void t.test('both kinds of views are bounded in bytes', async t => {
  const s1 = await server(t)
  const c1 = await client(t, [s1.address], { maxBytes: 35_000 })
  for (const name of names(10)) {
    await s1.catalog.execute(instance(name))
    t.match((await c1.get(`/v1/health/service/${name}?stale`)).json(), [{ Service: { Service: name } }])
    t.equal(await c1.views.ready('service', name), true)
  }
  t.equal(c1.views.size, 6)
  await until('the server has dropped the others', () => s1.hub.size.views === 6)
})

void t.test('a cached response does not retain its dropped view', async t => {
  const s1 = await server(t)
  const c1 = await client(t, [s1.address], { maxExactViews: 1 })
  await s1.catalog.execute(instance('web'))
  await c1.get('/v1/health/service/web?stale')
  // A function of its own, because an async function retains its temporary values.
  const firstRow = () => new WeakRef(c1.views.exact('instances', 'web', '', '')?.catalog.services.ofNode('n1')[0] ?? t)
  const rows = firstRow()
  await c1.get('/v1/health/service/other?stale')
  t.ok(await until('its rows are freed', () => (collectGarbage(), rows.deref() === undefined)))
})

void t.test('a name that is too long for a view does not break the other views', async t => {
  const s1 = await server(t)
  const c1 = await client(t, [s1.address])
  t.equal((await c1.get(`/v1/health/service/${'x'.repeat(2000)}?stale`)).body, '[]')
  t.strictSame([await c1.views.ready('service', 'web'), c1.views.size], [true, 1])
})
