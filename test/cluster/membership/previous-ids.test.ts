import t from 'tap'
import { register } from '../../../src/catalog/index.js'
import type { MembershipOptions } from '../../../src/cluster/index.js'
import { removePreviousIds } from '../../../src/cluster/membership/previous-ids.js'
import { checkData, openCatalog } from '../../catalog/samples.js'
import { RecordingLog } from '../../support/recording-log.js'
import { serverInfo, uuid } from './samples.js'

void t.test('a single server removes only nodes with another ID, a liveness check and the service consul', async t => {
  const { catalog } = await openCatalog(t)
  const self = serverInfo('self', '1')
  for (const [node, id, check, service] of [
    ['client', uuid('2'), 'serfHealth', 'web'],
    ['external', uuid('3'), 'ping', 'consul'],
    ['no-id', '', 'serfHealth', 'consul'],
    ['previous', uuid('4'), 'serfHealth', 'consul'],
    ['self', self.id, 'serfHealth', 'consul'],
  ] as const) {
    const checks = [checkData({ node, id: check })]
    await catalog.execute(register({ node, id, address: '192.0.2.1', service: { name: service }, checks }))
  }
  await removePreviousIds({ catalog, self: () => self, log: new RecordingLog() } as unknown as MembershipOptions)
  t.strictSame(
    Array.from(catalog.nodes.all(), ({ node }) => node),
    ['client', 'external', 'no-id', 'self'],
  )
})
