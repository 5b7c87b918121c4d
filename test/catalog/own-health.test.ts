import { randomUUID } from 'node:crypto'
import t, { type Test } from 'tap'
import { register, type Check, type OwnHealth } from '../../src/catalog/index.js'
import { FakeClock } from '../support/fake-clock.js'
import { openCatalog } from './samples.js'

const nodeId = randomUUID()

/** The nodes `own` and `other`, each with a passing instance of `web`. */
async function setUp(t: Test) {
  const { catalog } = await openCatalog(t, { clock: new FakeClock() })
  for (const [node, id] of [
    ['own', nodeId],
    ['other', randomUUID()],
  ] as const)
    await catalog.execute(
      register({
        node,
        id,
        address: '127.0.0.1',
        service: { id: 'web', name: 'web', tags: ['primary'] },
        checks: [
          { id: 'serfHealth', status: 'passing' },
          { id: 'http', serviceId: 'web', status: 'passing' },
        ],
      }),
    )
  const stored = catalog.checks.get('own', 'http')
  if (stored === undefined) throw new Error('no check')
  const local = (...checks: readonly Partial<Check>[]): OwnHealth => ({
    node: 'own',
    nodeId,
    tagsOf: () => ['primary'],
    checksOf: id => checks.map(check => ({ ...stored, ...check })).filter(({ serviceId }) => serviceId === id),
  })
  const served = () =>
    catalog.health
      .instances('web')
      .map(({ node, service, checks }) => [node.node, ...service.tags, ...checks.map(one => one.status)].join(' '))
  return { catalog, health: catalog.health, local, served }
}

const other = 'other primary passing passing'

t.test('the local state replaces the stored one of the own instances, until the agent has synced', async t => {
  const { catalog, health, local, served } = await setUp(t)
  const cases: readonly (readonly [OwnHealth | undefined, readonly string[]])[] = [
    [local({ status: 'critical' }), ['own primary passing critical']],
    [local({}, { id: 'maintenance', serviceId: '', status: 'critical' }), ['own primary passing critical passing']],
    [{ ...local({}), tagsOf: () => ['replica'] }, ['own replica passing passing']],
    [{ ...local(), tagsOf: () => undefined }, []],
    [undefined, ['own primary passing passing']],
  ]
  for (const [own, expected] of cases) {
    t.strictSame([health.correct(own), health.correct(own)], [true, false])
    t.strictSame(served(), [other, ...expected])
    t.equal(catalog.checks.get('own', 'http')?.status, 'passing')
  }
})

t.test("a server's consul service, which is not in its local state, is still served", async t => {
  const { catalog, health, local } = await setUp(t)
  const service = { id: 'consul', name: 'consul', meta: { raft_version: '3' } }
  await catalog.execute(register({ node: 'own', id: nodeId, address: '127.0.0.1', service }))
  health.correct({ ...local(), tagsOf: () => undefined })
  t.strictSame([health.instances('consul').length, health.instances('web').length], [1, 1])
})

t.test('lists of checks have the local statuses', async t => {
  const { catalog, health, local } = await setUp(t)
  health.correct(local({ status: 'critical', output: 'refused' }))
  t.strictSame(
    health.inState('critical').map(({ node, serviceName, output }) => [node, serviceName, output]),
    [['own', 'web', 'refused']],
  )
  t.equal(health.inState('passing').length, 3)
  t.strictSame(
    health.corrected(catalog.checks.ofService('web')).map(({ status }) => status),
    ['passing', 'critical'],
  )
})

t.test('an equal state, or that of another machine with the same name, corrects nothing', async t => {
  const { health, local } = await setUp(t)
  t.equal(health.correct(local({ output: 'newer' })), false)
  t.equal(health.correct({ ...local({ status: 'critical' }), nodeId: randomUUID() }), false)
})

t.test('a correction wakes the waiters on its service, also those that arrive later', async t => {
  const { catalog, health, local } = await setUp(t)
  const woken: string[] = []
  const wait = async (name: string): Promise<void> => {
    const topic = health.topics.instances(name)
    if (await catalog.wait(topic, topic.index, 60_000)) woken.push(name)
  }
  void wait('db')
  const early = wait('web')
  health.correct(local({ status: 'critical' }))
  await early
  const late = wait('web')
  for (let i = 0; i < 10; i++) health.correct(local({ status: 'critical' }))
  await late
  t.strictSame(woken, ['web', 'web'])
})
