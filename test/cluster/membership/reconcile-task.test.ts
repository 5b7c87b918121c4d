import t from 'tap'
import { memberAlive, mirrorNode, register, startMirror } from '../../../src/catalog/index.js'
import { reconcile } from '../../../src/cluster/membership/reconcile-task.js'
import { hours } from '../../../src/lib/time/duration.js'
import { checkData, nodeData, openCatalog } from '../../catalog/samples.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingLog } from '../../support/recording-log.js'
import { agentInfo } from './samples.js'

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

void t.test('a node whose agent joins while other nodes are being removed stays', async t => {
  const { catalog } = await openCatalog(t)
  const info = agentInfo('late', '1')
  for (const [node, id] of [
    ['gone', ''],
    [info.name, info.id],
  ] as const)
    await catalog.execute(
      register({ node, id, address: info.address, checks: [checkData({ node, id: 'serfHealth' })] }),
    )
  const execute = catalog.execute.bind(catalog)
  catalog.execute = async (...args) => {
    await execute(memberAlive({ info, tags: {} }))
    return execute(...args)
  }
  const deps = { catalog, countsAsAlive: () => true, reconnectTimeout: hours(1), clock: new FakeClock() }
  await reconcile({ ...deps, log: new RecordingLog() }, new AbortController().signal)
  t.strictSame(
    Array.from(catalog.nodes.all(), ({ node }) => node),
    ['late'],
  )
})
