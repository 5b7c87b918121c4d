import http from 'node:http'
import t, { type Test } from 'tap'
import { Agent } from '../../client/src/agent.js'
import { WatchedServices, type WatchLimits } from '../../client/src/fetch/watched-services.js'
import { listening } from '../support/listening.js'
import { until } from '../support/until.js'
import { healthEntries } from './health-entries.js'

/** An agent whose blocking queries never return. */
async function setUp(t: Test, limits: Partial<WatchLimits> = {}) {
  const state = {
    lookups: [] as string[],
    watches: new Set<string>(),
    hasWatched: false,
    watchFailures: 0,
    statuses: [] as number[],
    ports: [80],
  }
  const server = http.createServer((request, response) => {
    const { pathname, searchParams } = new URL(request.url ?? '', 'http://agent')
    const name = `${pathname.split('/').at(-1)} ${String(request.headers['x-consul-token'])}`
    if (state.watchFailures-- > 0) return void response.writeHead(500).end()
    if (searchParams.get('index') === '1') {
      state.watches.add(name)
      state.hasWatched = true
      response.on('close', () => state.watches.delete(name))
      return
    }
    const isLookup = !searchParams.has('index')
    if (isLookup) state.lookups.push(name)
    response.writeHead((isLookup ? state.statuses.shift() : undefined) ?? 200, { 'x-consul-index': 1 })
    response.end(JSON.stringify(healthEntries(state.ports)))
  })
  const address = `127.0.0.1:${await listening(t, server)}`
  const services = new WatchedServices({ maxWatches: 2, idleMs: 600_000, agentWaitMs: 600_000, ...limits })
  t.teardown(() => {
    services.endAll(`http://${address}`)
  })
  const use = (name: string, token = 'a') => services.use(new Agent(address, token), name, () => undefined)
  const untilWatched = (...names: string[]) =>
    until(`the watches are ${names.join()}`, () => [...state.watches].sort().join() === names.join())
  return { server, state, use, untilWatched }
}

t.test('clients share a watch only if they have the same token', async t => {
  const { state, use, untilWatched } = await setUp(t)
  await Promise.all([use('web'), use('web'), use('web', 'b')].map(service => service.loaded))
  await untilWatched('web a', 'web b')
  t.equal(use('web').list.healthy(0).length, 1)
  t.strictSame(state.lookups.sort(), ['web a', 'web b'])
})

t.test('beyond the limit, the least recently used watch ends, and its requests still get their list', async t => {
  const { use, untilWatched } = await setUp(t)
  for (const name of ['one', 'two', 'one']) await use(name).loaded
  await untilWatched('one a', 'two a')
  use('three')
  await untilWatched('one a', 'three a')
  const burst = Array.from({ length: 20 }, (_, i) => use(`s${i}`))
  await Promise.all(burst.map(service => service.loaded))
  t.ok(burst.every(service => service.list.healthy(0).length === 1))
  await untilWatched('s18 a', 's19 a')
})

t.test('an unused watch ends, and the next request starts another', async t => {
  const { state, use, untilWatched } = await setUp(t, { idleMs: 300 })
  const first = use('web')
  await first.loaded
  await until('the service is watched', () => use('web').loaded.then(() => state.hasWatched))
  await untilWatched()
  const second = use('web')
  t.not(second, first)
  await second.loaded
})

t.test('the first lookup is repeated after a failure, but not after a denial, which is not cached', async t => {
  const { state, use } = await setUp(t)
  state.statuses.push(500, 403)
  await t.rejects(use('web').loaded, { name: 'AgentError', status: 403, message: /^cannot look up web: / })
  t.equal(state.lookups.length, 2)
  await t.resolves(use('web').loaded)
})

t.test('the instances outlast the empty list of an agent that has restarted', async t => {
  const { server, state, use, untilWatched } = await setUp(t)
  const { list } = use('web')
  await untilWatched('web a')
  state.ports = []
  // The client repeats a request whose connection was reused, without counting that as an outage.
  state.watchFailures = 1
  server.closeAllConnections()
  await until('the agent lists no instance', () => list.healthy(Infinity).length === 0)
  t.equal(list.healthy(0).length, 1)
})

t.test('the wait for the agent is limited', async t => {
  const { state, use } = await setUp(t, { agentWaitMs: 0 })
  state.statuses.push(500)
  await t.rejects(use('web').loaded, /cannot look up web: .* 500/)
})
