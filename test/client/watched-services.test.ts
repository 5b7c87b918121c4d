import { AsyncLocalStorage } from 'node:async_hooks'
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import http from 'node:http'
import t, { type Test } from 'tap'
import { Agent } from '../../client/src/agent.js'
import { WatchedServices, type WatchLimits } from '../../client/src/routing/watched-services.js'
import { listening } from '../support/listening.js'
import { until } from '../support/until.js'
import { destinationEntries } from './destination-entries.js'

const never = 600_000

/** An agent whose blocking queries never return. */
async function setUp(t: Test, limits: Partial<WatchLimits> = {}) {
  const state = {
    lookups: [] as string[],
    watches: new Set<string>(),
    everWatched: new Set<string>(),
    isHanging: false,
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
      state.everWatched.add(name)
      response.on('close', () => state.watches.delete(name))
      return
    }
    const isLookup = !searchParams.has('index')
    if (isLookup) state.lookups.push(name)
    if (state.isHanging) return
    response.writeHead((isLookup ? state.statuses.shift() : undefined) ?? 200, { 'x-consul-index': 1 })
    response.end(JSON.stringify(destinationEntries(state.ports)))
  })
  const address = `127.0.0.1:${await listening(t, server)}`
  const services = new WatchedServices({
    maxWatches: 2,
    maxServices: 100,
    idleMs: never,
    agentWaitMs: never,
    maxAgeMs: never,
    lookupWaitMs: never,
    ...limits,
  })
  t.teardown(() => {
    services.removeAll(`http://${address}`)
  })
  const warnings: string[] = []
  /** Returns the list that a request would get. */
  const use = async (name: string, token = 'a') => {
    const service = services.use(new Agent(address, token), name, ({ message }) => warnings.push(message))
    await service.ready()
    return service.list
  }
  const portsOf = async (name: string) => (await use(name)).healthy(performance.now()).map(({ port }) => port)
  const untilWatched = (...names: string[]) =>
    until(`the watches are ${names.join()}`, () => [...state.watches].sort().join() === names.join())
  return { server, state, warnings, use, portsOf, untilWatched }
}

t.test('clients share a watch only if they have the same token, and a watched service costs no lookup', async t => {
  const { state, use, portsOf, untilWatched } = await setUp(t, { maxAgeMs: 0 })
  await Promise.all([use('web'), use('web'), use('web', 'b')])
  await untilWatched('web a', 'web b')
  t.strictSame(await portsOf('web'), [80])
  t.strictSame(state.lookups.sort(), ['web a', 'web b'])
})

t.test('a watch is not part of the trace of the request that has started it', async t => {
  const { use, untilWatched } = await setUp(t)
  const traces = new AsyncLocalStorage<string[]>()
  const record = (message: unknown) =>
    traces.getStore()?.push((message as { request: http.ClientRequest }).request.path)
  subscribe('http.client.request.start', record)
  t.teardown(() => unsubscribe('http.client.request.start', record))
  const paths: string[] = []
  await traces.run(paths, () => use('web'))
  await untilWatched('web a')
  t.strictSame(paths, ['/v1/agent/dns/destinations/web'])
})

t.test('services beyond the limit of watches are cached', async t => {
  const { state, portsOf, untilWatched } = await setUp(t)
  const names = ['s1', 's2', 's3', 's4']
  for (const name of [...names, ...names]) t.strictSame(await portsOf(name), [80])
  await untilWatched('s1 a', 's2 a')
  t.equal(state.lookups.length, names.length)
})

t.test('a service without a watch is looked up when its list is old, and outlasts an outage', async t => {
  const { state, warnings, portsOf } = await setUp(t, { maxWatches: 0, maxAgeMs: 0 })
  await portsOf('web')
  state.ports = [81]
  t.strictSame(await portsOf('web'), [81])
  state.ports = []
  state.statuses.push(500, 500, 200)
  while (state.statuses.length > 0) t.strictSame(await portsOf('web'), [81])
  t.equal(warnings.length, 1)
  t.match(warnings[0], /^using the last known instances of web: .* 500/)
})

t.test('requests use the old list while the agent hangs, and share one lookup', async t => {
  const { state, portsOf } = await setUp(t, { maxWatches: 0, maxAgeMs: 0, lookupWaitMs: 10 })
  await portsOf('web')
  state.isHanging = true
  for (let i = 0; i < 5; i++) t.strictSame(await portsOf('web'), [80])
  await until('the lookup has arrived', () => state.lookups.length > 1)
  t.equal(state.lookups.length, 2)
})

t.test('the least recently used service is removed, and its watch ends', async t => {
  const { use, untilWatched } = await setUp(t, { maxWatches: 3, maxServices: 2 })
  for (const name of ['one', 'two', 'one']) await use(name)
  await untilWatched('one a', 'two a')
  await use('three')
  await untilWatched('one a', 'three a')
})

t.test('an unused watch ends, and frees its slot', async t => {
  const { state, use, untilWatched } = await setUp(t, { maxWatches: 1, idleMs: 300, maxAgeMs: 0 })
  for (const name of ['one', 'two']) {
    await until(`${name} is watched`, () => use(name).then(() => state.everWatched.has(`${name} a`)))
    await untilWatched()
  }
  t.equal(state.everWatched.size, 2)
})

t.test('the first lookup is repeated after a failure, but not after a denial, which is not cached', async t => {
  const { state, use } = await setUp(t)
  state.statuses.push(500, 403)
  await t.rejects(use('web'), { name: 'AgentError', status: 403, message: /^cannot look up web: / })
  t.equal(state.lookups.length, 2)
  await t.resolves(use('web'))
})

t.test('the instances outlast the empty list of an agent that has restarted', async t => {
  const { server, state, use, untilWatched } = await setUp(t)
  const list = await use('web')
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
  await t.rejects(use('web'), /cannot look up web: .* 500/)
})
