import t from 'tap'
import { PublishedChecks } from '../../../src/agent/sync/published-checks.js'
import type { CheckData, ServiceData, SyncRequest } from '../../../src/catalog/index.js'
import { own } from '../syncing.js'

const web = { id: 'web', name: 'web', address: '', port: 80 } as ServiceData
const withStatus = (status: string): SyncRequest => ({
  node: own,
  put: { services: [web], checks: [{ id: 'up', serviceId: 'web', status } as CheckData] },
  remove: { services: [], checks: [] },
})

void t.test('only a confirmed write changes whether an instance counts as serving', async t => {
  const published = new PublishedChecks()
  t.equal(published.statusOf(web), 'critical')
  published.onWritten(withStatus('passing'), new Set())
  t.strictSame([published.statusOf(web), published.statusOf({ ...web, port: 81 })], ['passing', 'critical'])
  published.onFailed(withStatus('critical'))
  t.strictSame([published.statusOf(web), published.get('up')?.status], ['passing', 'critical'])
  published.onWritten(withStatus('critical'), new Set())
  published.onFailed(withStatus('passing'))
  t.equal(published.statusOf(web), 'critical')
})
