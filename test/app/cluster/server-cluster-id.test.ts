import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { ServerClusterId } from '../../../src/app/cluster/server-cluster-id.js'
import { Closers } from '../../../src/app/startup/closers.js'
import { initializeClusterId, memberAlive, putWanServer, type Catalog } from '../../../src/catalog/index.js'
import { ClusterGuard } from '../../../src/cluster/rpc/cluster-guard.js'
import { openCatalog, uuid } from '../../catalog/samples.js'
import { agentInfo, serverInfo } from '../../cluster/membership/samples.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingLog } from '../../support/recording-log.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

function open(t: Test, catalog: Catalog, { dataDir = temporaryDirectory(t), hasNoRole = false } = {}) {
  const clock = new FakeClock()
  const log = new RecordingLog()
  const guard = new ClusterGuard({ isServer: true, clock, log })
  const closers = new Closers(log)
  t.teardown(() => closers.close())
  const settings = { dataDir, dev: false, hasNoRole }
  return { guard, dataDir, id: new ServerClusterId({ clock, log, closers, rpc: { guard }, settings }, catalog) }
}

void t.test("a server has its catalog's cluster ID, and after a restart also before the catalog loads", async t => {
  const { catalog } = await openCatalog(t)
  await catalog.execute(initializeClusterId(uuid('c')))
  const { id, guard, dataDir } = open(t, catalog)
  await id.start()
  t.equal(guard.id, uuid('c'))
  const unloaded = { loaded: false } as Catalog
  t.equal(open(t, unloaded, { dataDir }).guard.id, uuid('c'))
  fs.writeFileSync(path.join(dataDir, 'cluster-id'), 'damaged')
  t.equal(open(t, unloaded, { dataDir }).guard.id, undefined)
})

void t.test('a server without a role stores no cluster ID while it is alone, so that an image has none', async t => {
  const member = (digit: string) => memberAlive({ info: agentInfo(digit, digit), tags: {} })
  const remote = putWanServer(serverInfo('far', 'f', { datacenter: 'dc2' }), {})
  for (const [hasNoRole, writes, isStored] of [
    [true, [member('1')], false],
    [false, [member('1')], true],
    [true, [member('1'), member('2')], true],
    [true, [member('1'), remote], true],
  ] as const) {
    const { catalog } = await openCatalog(t)
    for (const write of writes) await catalog.execute(write)
    const { id, dataDir } = open(t, catalog, { hasNoRole })
    await id.start()
    t.strictSame([catalog.clusterId.get() !== undefined, fs.readdirSync(dataDir).length > 0], [isStored, isStored])
  }
})
