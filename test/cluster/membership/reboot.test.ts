import t from 'tap'
import { createSession, pushNode, type Catalog } from '../../../src/catalog/index.js'
import { milliseconds, seconds } from '../../../src/lib/time/duration.js'
import { memoryCluster } from './probes/cluster.js'
import { machine, pass, serverInfo, startServer, uuid } from './samples.js'

const session = (name: string, digit: string, node: string, nodeChecks: readonly string[]) =>
  createSession(
    {
      id: uuid(digit),
      node,
      name,
      behavior: '',
      ttl: '',
      lockDelay: milliseconds(0),
      nodeChecks,
      serviceChecks: [],
      checks: [],
    },
    seconds(10),
  )

/** Registers a passing TCP check and a passing TTL check. */
async function addChecks(catalog: Catalog, name: string): Promise<void> {
  const node = catalog.nodes.find(name)
  if (node === undefined) throw new Error('the node has not joined')
  const fields = { node: name, status: 'passing', notes: '', output: '', serviceId: '', definition: {} }
  const checks = ['tcp', 'ttl'].map(type => ({ ...fields, id: type, name: type, type }))
  await pushNode(catalog, {
    node,
    skipNodeUpdate: true,
    put: { services: [], checks },
    remove: { services: [], checks: [] },
  })
}

const criticalChecks = (catalog: Catalog) => catalog.checks.inState('critical').map(({ id }) => id)

const cases = [
  { event: 'a restart within the grace', isAnnounced: true, bootId: 'first', left: ['dependent', 'independent'] },
  { event: 'a reboot within the grace', isAnnounced: true, bootId: 'second', left: ['independent'] },
  { event: 'a reboot within the lease', isAnnounced: false, bootId: 'second', left: ['independent'] },
  { event: 'a downgrade', isAnnounced: true, bootId: undefined, left: ['dependent', 'independent'] },
]

for (const { event, isAnnounced, bootId, left } of cases) {
  void t.test(`after ${event}, a client agent has these sessions: ${left.join(', ')}`, async t => {
    const { catalog, clock, client, kill, start, watch } = await memoryCluster(t, { servers: 1, clients: 1 })
    await catalog.execute(session('dependent', '1', 'c1', ['serfHealth']))
    await catalog.execute(session('independent', '2', 'c1', []))
    await addChecks(catalog, 'c1')
    if (isAnnounced) void client('c1').membership.announceRestart({ grace: 30_000, leaves: false })
    await pass(clock, 100)
    kill('c1')
    void start('c1', {}, { machine: { ...machine, bootId } })
    t.strictSame(await watch(3000), {}, 'the node does not fail')
    t.strictSame(criticalChecks(catalog), bootId === 'second' ? ['tcp'] : [], 'only a reboot discards polled results')
    t.strictSame(
      catalog.sessions.ofNode('c1').map(({ name }) => name),
      left,
    )
  })
}

void t.test('a node that has failed returns from a reboot without its TTL results', async t => {
  const { catalog, clock, kill, start } = await memoryCluster(t, { servers: 1, clients: 2 })
  await addChecks(catalog, 'c1')
  kill('c1')
  await pass(clock, 20_000)
  t.strictSame(criticalChecks(catalog), ['serfHealth'])
  void start('c1', {}, { machine: { ...machine, bootId: 'second' } })
  await pass(clock, 3000)
  t.strictSame(criticalChecks(catalog).sort(), ['tcp', 'ttl'])
})

void t.test("a single server's sessions and polled results end at a reboot, but not at a restart", async t => {
  const first = await startServer(t, serverInfo('s1', 'a'))
  await first.catalog.execute(session('dependent', '1', 's1', ['serfHealth']))
  await addChecks(first.catalog, 's1')
  await first.stop()
  for (const [bootId, count] of [
    ['first', 1],
    ['second', 0],
  ] as const) {
    let reboots = 0
    const options = {
      onOwnReboot: () => void reboots++,
      memory: first.store,
      fake: first.clock,
      machine: { ...machine, bootId },
    }
    const { catalog, stop } = await startServer(t, serverInfo('s1', 'a'), options)
    t.equal(catalog.sessions.ofNode('s1').length, count)
    t.strictSame([criticalChecks(catalog), reboots], bootId === 'second' ? [['tcp'], 1] : [[], 0])
    await stop()
  }
})
