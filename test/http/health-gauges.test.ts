import t from 'tap'
import { memberAlive, memberLeft } from '../../src/catalog/index.js'
import { hours } from '../../src/lib/time/duration.js'
import { unrestrictedCaller } from '../../src/policy/index.js'
import { healthGauges } from '../../src/http/serializers/health-gauges.js'
import { agentInfo, heartbeatOf } from '../cluster/membership/samples.js'
import { callerAllowed } from '../support/caller.js'
import { FakeClock } from '../support/fake-clock.js'
import { serve } from './support/serve.js'

void t.test('health metrics list at most 2,000 services, unhealthy first, and report how many they omit', async t => {
  const { agent, catalog, put } = await serve(t, { server: true })
  const service = (Service: string) => ({ Service: { Verb: 'set', Node: 'n', Service: { ID: Service, Service } } })
  const Check = { Name: 'c', ServiceID: 'zz', Status: 'critical' }
  await put('/v1/catalog/register', { Node: 'n', Address: '192.0.2.1' })
  for (let from = 0; from < 2000; from += 50)
    await put(
      '/v1/txn',
      Array.from({ length: 50 }, (_, at) => service(`s${from + at}`)),
    )
  await put('/v1/catalog/register', { Node: 'n', Address: '192.0.2.1', Service: { Service: 'zz' }, Check })
  const gauges = await healthGauges({ agent, catalog }, unrestrictedCaller)
  const series = (name: string) => gauges.find(one => one.name === name)?.series ?? []
  t.equal(series('catalog.service_instances').length, 2000)
  t.strictSame(series('catalog.service_healthy_instances')[0], { labels: { service_name: 'zz' }, value: 0 })
  t.strictSame(series('health.omitted')[0], { labels: { kind: 'services' }, value: 1 })
})

void t.test('per-service health metrics count only the services and nodes that the ACL token can read', async t => {
  const { agent, catalog, put } = await serve(t, { server: true })
  for (const Node of ['a', 'b'])
    for (const Service of ['web', 'db'])
      await put('/v1/catalog/register', { Node, Address: '192.0.2.1', Service: { Service } })
  const gauges = await healthGauges({ agent, catalog }, callerAllowed('node:read:a', 'service:read:web'))
  t.strictSame(gauges.find(({ name }) => name === 'catalog.service_instances')?.series, [
    { labels: { service_name: 'web' }, value: 1 },
  ])
})

void t.test('a service whose only node has left has zero healthy instances for an hour', async t => {
  const clock = new FakeClock()
  const { agent, catalog, put } = await serve(t, { server: true }, { catalogClock: clock })
  const healthy = async (caller = unrestrictedCaller) =>
    (await healthGauges({ agent, catalog }, caller))
      .find(({ name }) => name === 'catalog.service_healthy_instances')
      ?.series.map(({ labels, value }) => `${labels.service_name} ${value}`)
      .sort()
  const a = agentInfo('a', '1')
  const b = agentInfo('b', '2')
  const add = ({ name }: typeof a, Service: string) =>
    put('/v1/catalog/register', { Node: name, SkipNodeUpdate: true, Service: { Service } })
  for (const node of [a, b]) await catalog.execute(memberAlive(heartbeatOf(node)))
  for (const service of ['db', 'web', 'container']) await add(a, service)
  for (const service of ['web', 'retired']) await add(b, service)
  await put('/v1/catalog/deregister', { Node: 'b', ServiceID: 'retired' })
  // At a shutdown, containers stop before the agent does.
  await put('/v1/catalog/deregister', { Node: 'a', ServiceID: 'container' })
  t.strictSame(await healthy(), ['db 1', 'web 2'])

  await catalog.execute(memberLeft(a.id, hours(24)))
  t.strictSame(await healthy(), ['container 0', 'db 0', 'web 1'])
  t.strictSame(await healthy(callerAllowed('node:read:a', 'service:read:db')), ['db 0'])
  t.strictSame(await healthy(callerAllowed('node:read:b', 'service:read:db')), [])
  await add(b, 'db')
  await clock.advance(hours(1) - 1)
  t.strictSame(await healthy(), ['container 0', 'db 1', 'web 1'])
  await clock.advance(1)
  t.strictSame(await healthy(), ['db 1', 'web 1'])
})
