import { createServer, type ServerResponse } from 'node:http'
import t, { type Test } from 'tap'
import { listening } from '../support/listening.js'
import { until } from '../support/until.js'
import { agentDirs, startNode } from './node.js'

const ttl = (id: string, status: string) => ({ id, ttl: '1h', status })

/** Starts an agent with these services, and a server whose responses to `slow` wait for the test. */
async function setUp(t: Test, services: readonly object[]) {
  const waiting: ServerResponse[] = []
  const port = await listening(
    t,
    createServer((_, response) => waiting.push(response)),
  )
  const dirs = agentDirs(t, { 'services.json': { services } })
  const { agent, catalog } = await startNode(t, dirs)
  /** The checks in the catalog, by instance. */
  const published = () =>
    Object.fromEntries(
      catalog.health
        .instances('web')
        .map(({ service, checks }) => [
          service.id,
          checks.flatMap(({ id, status }) => (id === 'serfHealth' ? [] : `${id} ${status}`)).sort(),
        ]),
    )
  return {
    agent,
    published,
    slow: { id: 'new', name: 'new', http: `http://127.0.0.1:${port}/`, interval: '1h', timeout: '1h' },
    write: async (name: string, content: object) => {
      dirs.write(name, content)
      await agent.reload('api')
    },
    respond: async (status: number) => {
      ;(await until('the check runs', () => waiting.pop())).writeHead(status).end()
      await until('the result is in the catalog', () => /new (passing|critical)/.test(JSON.stringify(published())))
      await until('the sync is complete', () => agent.syncLagMs === 0)
    },
  }
}

for (const [code, status] of [
  [200, 'passing'],
  [500, 'critical'],
] as const)
  void t.test(`a check that a file adds to a serving instance is published with its ${status} result`, async t => {
    const web = { name: 'web', port: 80 }
    const { agent, published, slow, write, respond } = await setUp(t, [{ ...web, check: ttl('old', 'passing') }])
    await write('services.json', { service: { ...web, check: slow } })
    t.strictSame(published(), { web: ['old passing'] }, 'the check that it replaces remains until then')
    t.strictSame([...agent.checks().keys()], ['new'], 'the agent lists it at once')
    t.strictSame(
      agent.observeChecks()?.checks.map(({ id, runs }) => [id, runs.latestAt]),
      [['new', undefined]],
    )
    await respond(code)
    t.strictSame(published(), { web: [`new ${status}`] })
  })

void t.test('no instance becomes healthier before a new check of its node has a result', async t => {
  const services = [
    { id: 'up', name: 'web', check: ttl('a', 'passing') },
    { id: 'down', name: 'web', check: ttl('b', 'critical') },
    { id: 'slow', name: 'web', check: ttl('c', 'warning') },
    { id: 'flaps', name: 'web', check: ttl('d', 'passing') },
    { id: 'moves', name: 'web', port: 80 },
  ]
  const { agent, published, slow, write, respond } = await setUp(t, services)
  await write('node.json', { check: slow })
  await write('services.json', {
    services: [...services.slice(0, -1), { id: 'moves', name: 'web', port: 81 }, { id: 'added', name: 'web' }],
  })
  await agent.reportTtl('d', 'critical', '')
  for (const id of ['b', 'c', 'd']) await agent.reportTtl(id, 'passing', '')
  t.strictSame(published(), {
    up: ['a passing'],
    down: ['_service_waiting:down critical', 'b passing'],
    slow: ['_service_waiting:slow warning', 'c passing'],
    flaps: ['_service_waiting:flaps critical', 'd passing'],
    moves: ['_service_waiting:moves critical'],
    added: ['_service_waiting:added critical'],
  })
  await respond(200)
  t.notMatch(JSON.stringify(published()), /waiting|critical|warning/)
})

void t.test('a check of an instance that is not serving, and a TTL check, are published at once', async t => {
  const down = { id: 'down', name: 'web' }
  const { published, slow, write } = await setUp(t, [
    { ...down, check: ttl('a', 'critical') },
    { id: 'moves', name: 'web', port: 80 },
    { id: 'ttl', name: 'web' },
  ])
  const services = [
    { ...down, check: { ...slow, id: 'b' } },
    { id: 'moves', name: 'web', port: 81, check: { ...slow, id: 'c' } },
    { id: 'added', name: 'web', check: { ...slow, id: 'd' } },
    { id: 'ttl', name: 'web', check: { id: 'e', ttl: '1h' } },
  ]
  await write('services.json', { services })
  t.strictSame(published(), { down: ['b critical'], moves: ['c critical'], added: ['d critical'], ttl: ['e critical'] })
})
