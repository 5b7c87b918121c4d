import t from 'tap'
import { kvPut, register } from '../../../src/catalog/index.js'
import { indexToWaitFor } from '../../../src/http/reads/catch-up.js'
import { revision } from '../../../src/store/index.js'
import { kvData } from '../../catalog/samples.js'
import { FakeClock } from '../../support/fake-clock.js'
import { until } from '../../support/until.js'
import { client, server } from '../support/server-and-client.js'

const web = (address: string) => register({ node: 'n1', address, service: { name: 'web', port: 80 } })

void t.test('a query with an index from another history waits, and ends at the next change of its result', async t => {
  const s1 = await server(t)
  await s1.catalog.execute(web('192.0.2.1'))
  const c1 = await client(t, [s1.address])
  for (const [at, [agent, target]] of [
    [s1, '/v1/health/service/web?'] as const,
    [s1, '/v1/catalog/nodes?stale&'] as const,
    [c1, '/v1/health/service/web?'] as const,
  ].entries()) {
    const waiting = agent.get(`${target}index=5000000&wait=5m`)
    await until('the query blocks', () => agent.metrics.values.get('http.blocked_queries') === 1)
    await s1.catalog.execute(kvPut(kvData('unrelated', String(at))))
    t.equal(agent.metrics.values.get('http.blocked_queries'), 1)
    await s1.catalog.execute(web(`198.51.100.${at}`))
    t.match((await waiting).body, `198.51.100.${at}`, target)
  }
})

void t.test('a follower that lags catches up before it takes an index for a foreign one', async t => {
  const clock = new FakeClock()
  const waitFor = (reached: number | undefined) => {
    const catalog = { revision: revision(10) }
    const topic = { name: 'web', index: revision(5) }
    const catchUp = async () => {
      if (reached === undefined) await new Promise(() => undefined)
      Object.assign(catalog, { revision: reached })
      topic.index = revision(12)
    }
    return indexToWaitFor({ catalog, catchUp, clock }, topic, { index: 20, wait: 60_000 })
  }
  t.equal(await waitFor(20), 20, 'the change at 12 is older than what the caller has')
  t.equal(await waitFor(15), 5, 'the change at 12 is new to a caller from another history')
  const withoutLeader = waitFor(undefined)
  await clock.advance(2000)
  t.equal(await withoutLeader, 5)
})

void t.test(
  "a client agent's views and cached responses change although the index of a restored store is equal",
  async t => {
    const s1 = await server(t)
    await s1.catalog.execute(web('192.0.2.1'))
    const c1 = await client(t, [s1.address])
    const index = (await c1.get('/v1/health/service/web?cached')).headers['x-consul-index']
    await c1.views.ready('service', 'web')
    const waiting = c1.get(`/v1/health/service/web?index=${String(index)}&wait=5m`)
    await until('the query blocks', () => c1.metrics.values.get('http.blocked_queries') === 1)
    await s1.stop()
    const s2 = await server(t)
    await s2.stop()
    await s2.catalog.execute(web('192.0.2.2'))
    t.equal((await s2.get('/v1/health/service/web')).headers['x-consul-index'], index)
    await s2.start(Number(s1.address.split(':')[1]))
    t.match((await waiting).body, '192.0.2.2')
    t.match((await c1.get('/v1/health/service/web?cached')).body, '192.0.2.2')
    await until('the view for DNS has changed', async () =>
      (await c1.views.store.load()).entries.some(({ value }) => Buffer.from(value).includes('192.0.2.2')),
    )
  },
)
