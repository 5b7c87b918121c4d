import t, { type Test } from 'tap'
import { createQuery, kvPut, register } from '../../src/catalog/index.js'
import { Endpoints } from '../../src/http/server/endpoint.js'
import { queryData } from '../catalog/queries/samples.js'
import { until } from '../support/until.js'
import { openStream } from './support/open-stream.js'
import { registered } from './support/registered.js'
import type { Served } from './support/serve.js'
import { client, server } from './support/server-and-client.js'

const searches = ['', '?index=1&index=1', '?%69ndex=1&wait=1ms&wait=x', '?index=x&index=2', '?wait=x', '?a=#&index=0']

const targets = registered()
  .filter(route => route.startsWith('GET /v1/') && route !== 'GET /v1/agent/stream')
  .flatMap(route => searches.map(search => route.slice('GET '.length).replace('*', 'web') + search))

/** Watches every target, and returns those that were requested more often than the backoff allows. */
async function busyTargets(t: Test, agent: Served): Promise<readonly string[]> {
  const requests = t.capture(Endpoints.prototype, 'local', Reflect.get(Endpoints.prototype, 'local'))
  const started = performance.now()
  const marked = targets.map((target, at) => `${target}${target.includes('?') ? '&' : '?'}mark=${at}`)
  for (let at = 0; at < marked.length; at += 24) openStream(t, agent, marked.slice(at, at + 24))
  const counts = targets.map(() => 0)
  await until('every target is requested, and a second has passed', () => {
    for (const { args } of requests()) {
      const at = Number(/mark=(\d+)/.exec((args[0] as { target: string }).target)?.[1])
      counts[at] = (counts[at] ?? 0) + 1
    }
    return !counts.includes(0) && performance.now() - started > 1000
  })
  t.equal((await agent.get('/v1/agent/members')).status, 200, 'the agent still responds')
  const allowed = 6 + (performance.now() - started) / 2000
  return targets.filter((_, at) => (counts[at] ?? 0) > allowed)
}

for (const role of ['a server', 'a client agent'])
  void t.test(`/v1/agent/stream does not busy-loop for any watched route, on ${role}`, async t => {
    const upstream = await server(t)
    await upstream.catalog.execute(register({ node: 'web', address: '192.0.2.1', service: { name: 'web' } }))
    await upstream.catalog.execute(kvPut({ key: 'web', value: Buffer.from('x'), flags: 0n }))
    await upstream.catalog.execute(createQuery(queryData({ name: 'web' })))
    t.ok(targets.length > 400)
    t.strictSame(await busyTargets(t, role === 'a server' ? upstream : await client(t, [upstream.address])), [])
  })
