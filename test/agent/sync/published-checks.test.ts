import t from 'tap'
import { PublishedChecks } from '../../../src/agent/sync/published-checks.js'
import type { CheckData, ServiceData, SyncRequest } from '../../../src/catalog/index.js'
import { own } from '../syncing.js'

const web = { id: 'web', name: 'web', address: '', port: 80 } as ServiceData
const check = (serviceId: string, status: string) => ({ id: `up:${serviceId}`, serviceId, status }) as CheckData
const request = (services: ServiceData[], checks: CheckData[], removed: string[] = []): SyncRequest => ({
  node: own,
  put: { services, checks },
  remove: { services: removed, checks: [] },
})

for (const [change, write, expected] of [
  ['removes it', request([], [], ['web']), 'critical'],
  ['changes its port', request([{ ...web, port: 81 }], []), 'critical'],
  ['fails its check', request([], [check('web', 'critical')]), 'critical'],
  ['changes its tags', request([{ ...web, tags: ['v2'] }], [check('web', 'passing')]), 'passing'],
] as const)
  void t.test(`an instance counts as ${expected} while the outcome of a write that ${change} is unknown`, async t => {
    const published = new PublishedChecks()
    const serving = request([web], [check('web', 'passing')])
    published.onWritten(serving, new Set())
    published.onSent(write)
    t.equal(published.statusOf(web), expected, 'in progress')
    published.onFailed(write)
    t.equal(published.statusOf(web), expected, 'failed')
    published.onWritten(serving, new Set())
    t.equal(published.statusOf(web), 'passing')
  })
