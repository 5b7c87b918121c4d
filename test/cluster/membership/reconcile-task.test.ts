import t from 'tap'
import { mirrorNode, register, startMirror } from '../../../src/catalog/index.js'
import { reconcile } from '../../../src/cluster/membership/reconcile-task.js'
import { hours } from '../../../src/lib/time/duration.js'
import { checkData, nodeData, openCatalog } from '../../catalog/samples.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingLog } from '../../support/recording-log.js'

void t.test('a node that is not a member is removed only if it has a liveness check and is not mirrored', async t => {
  const { catalog } = await openCatalog(t)
  const address = '192.0.2.1'
  const checksOf = (node: string) => [checkData({ node, id: 'serfHealth' })]
  await catalog.execute(register({ node: 'external', address }))
  await catalog.execute(register({ node: 'stale', address, checks: checksOf('stale') }))
  await catalog.execute(startMirror({ address: 'consul', prefixes: [], excluded: [] }))
  await catalog.execute(
    mirrorNode({
      node: nodeData({ node: 'mirrored', origin: 'consul' }),
      put: { services: [], checks: checksOf('mirrored') },
      remove: { services: [], checks: [] },
    }),
  )
  const deps = { catalog, countsAsAlive: () => true, reconnectTimeout: hours(1), clock: new FakeClock() }
  await reconcile({ ...deps, log: new RecordingLog() }, new AbortController().signal)
  t.strictSame([...catalog.nodes.all()].map(({ node }) => node).sort(), ['external', 'mirrored'])
})
