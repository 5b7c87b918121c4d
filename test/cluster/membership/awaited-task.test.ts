import t, { type Test } from 'tap'
import { Catalog, initializeClusterId, memberAlive } from '../../../src/catalog/index.js'
import { awaitedTask } from '../../../src/cluster/index.js'
import { reconcile } from '../../../src/cluster/membership/reconcile-task.js'
import { hours } from '../../../src/lib/time/duration.js'
import { openMemoryStore } from '../../../src/store/index.js'
import { openCatalog } from '../../catalog/samples.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingLog } from '../../support/recording-log.js'
import { agentInfo, pass, uuid } from './samples.js'

const agents = ['1', '2'].map(digit => agentInfo(`c${digit}`, digit, { address: `192.0.2.${digit}` }))

/** A single server that has just restored a snapshot with two client agents. */
async function afterRestore(t: Test) {
  const { catalog: lost } = await openCatalog(t)
  await lost.execute(initializeClusterId(uuid('a')))
  for (const info of agents) await lost.execute(memberAlive({ info, tags: {} }))
  const clock = new FakeClock()
  const catalog = await Catalog.open({ store: openMemoryStore({ clock }), clock })
  await catalog.restore((await lost.save()).entries)
  const closedPorts = new Set<string>()
  const isClosedPort = async (host: string, port: number) => closedPorts.has(`${host}:${port}`)
  const start = awaitedTask({ catalog, isClosedPort, defaultPort: 1, clock, log: new RecordingLog() })
  let task = start()
  t.teardown(() => {
    task.close()
    catalog.close()
  })
  const restart = (): void => {
    task.close()
    task = start()
  }
  const nodesAfter = async (seconds: number) => {
    await pass(clock, seconds * 1000)
    return catalog.nodes.all().map(({ node }) => node)
  }
  return { catalog, clock, closedPorts, restart, nodesAfter }
}

void t.test('a silent node stays for ten minutes after the restore, also across a restart', async t => {
  const { catalog, clock, restart, nodesAfter } = await afterRestore(t)
  await nodesAfter(300)
  restart()
  const deps = { catalog, countsAsAlive: () => true, reconnectTimeout: hours(1), clock, log: new RecordingLog() }
  await reconcile(deps, new AbortController().signal)
  await catalog.execute(memberAlive({ info: agents[1] ?? agentInfo('', ''), tags: {} }))
  t.strictSame(await nodesAfter(295), ['c1', 'c2'])
  t.strictSame([await nodesAfter(10), catalog.awaitedNodes.count], [['c2'], 0])
})

void t.test('a closed port ends the wait, unless its agent only restarts', async t => {
  const { closedPorts, nodesAfter } = await afterRestore(t)
  closedPorts.add('192.0.2.1:8301').add('192.0.2.2:8301')
  await nodesAfter(5)
  closedPorts.delete('192.0.2.2:8301')
  t.strictSame(await nodesAfter(5), ['c2'])
  closedPorts.add('192.0.2.2:8301')
  t.strictSame(await nodesAfter(5), ['c2'])
})

void t.test('closed ports do not count if those of the agents that have returned are closed too', async t => {
  const { catalog, closedPorts, nodesAfter } = await afterRestore(t)
  const mark = { lease: await catalog.lease(hours(1)), ttl: hours(1), holder: '' }
  await catalog.execute(memberAlive({ info: agents[1] ?? agentInfo('', ''), tags: {}, mark }))
  closedPorts.add('192.0.2.1:8301').add('192.0.2.2:8301')
  t.strictSame(await nodesAfter(60), ['c1', 'c2'])
})
