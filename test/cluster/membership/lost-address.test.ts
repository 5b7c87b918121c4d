import t from 'tap'
import { memoryCluster } from './probes/cluster.js'
import { machine, pass, serverInfo, startServer } from './samples.js'

const failed = { status: 'critical', output: /no longer has the address/ }

void t.test('a client agent that has lost its address fails its node, until the address returns', async t => {
  const { catalog, kill, start, watch, statusOf } = await memoryCluster(t, { servers: 2, clients: 1 })
  let isLost = true
  kill('c1')
  void start('c1', {}, { machine: { ...machine, isAddressLost: () => isLost } })
  t.strictSame(await watch(200), { c1: 100 })
  await watch(70_000)
  t.match(catalog.checks.get('c1', 'serfHealth'), failed)
  isLost = false
  await watch(3500)
  t.strictSame([statusOf('c1'), catalog.checks.get('c1', 'serfHealth')?.status], ['alive', 'passing'])
})

for (const store of ['single-server', 'external-etcd'] as const) {
  void t.test(`so does a server with the store ${store}`, async t => {
    let isLost = false
    const options = { store, machine: { ...machine, isAddressLost: () => isLost } }
    const { catalog, clock } = await startServer(t, serverInfo('s1', 'a'), options)
    await pass(clock, 1000)
    isLost = true
    await pass(clock, 3000)
    t.match(catalog.checks.get('s1', 'serfHealth'), failed)
    isLost = false
    await pass(clock, 3000)
    t.equal(catalog.checks.get('s1', 'serfHealth')?.status, 'passing')
  })
}
