import t from 'tap'
import { membersFailed } from '../../src/catalog/index.js'
import { hours } from '../../src/lib/time/duration.js'
import type { FleetStatus } from '../../src/model/fleet-status.js'
import { deniedNodes, problemsByNode } from '../../src/ui/pages/node-problems.js'
import { idOf, newFleet } from '../fleet/support.js'
import { callerAllowed } from '../support/caller.js'

const asReceived = (status: unknown): FleetStatus => JSON.parse(JSON.stringify(status)) as FleetStatus

t.test('the list of nodes has everything that the fleet status reports about a node, worst first', async t => {
  const { catalog, clock, responses, join, report, status } = await newFleet(t)
  await catalog.execute(membersFailed([idOf('s3')], hours(1), clock.now()))
  for (const server of ['s2', 's3']) responses.delete(idOf(server))
  for (const name of ['web1', 'web2', 'fine', 'mute']) await join(name)
  report('web1', [
    { code: 'config-overridden', subject: 'service "a"' },
    { code: 'disk-full', subject: '/data' },
  ])
  report('web2', [{}])
  report('fine')
  t.strictSame(Object.fromEntries(problemsByNode(asReceived(await status()))), {
    web1: [
      { status: 'critical', text: 'the disk of /data is full' },
      { status: 'warning', text: 'service "a" is overridden through the API' },
    ],
    web2: [{ status: 'critical', text: 'a.json:4 is invalid' }],
    s2: [
      { status: 'critical', text: 'the server is not healthy: unresponsive' },
      { status: 'warning', text: 'agent status: no recent report' },
    ],
    s3: [{ status: 'critical', text: 'agent status: failed' }],
    mute: [{ status: 'warning', text: 'agent status: no recent report' }],
  })
})

t.test('a node whose report the token may not read has unknown problems, and no warning', async t => {
  const { report, status } = await newFleet(t)
  report('s2', [{}], 's2')
  const fleet = asReceived(await status(callerAllowed('node:read:*', 'agent:read:s1')))
  t.strictSame([...deniedNodes(fleet)], ['s2', 's3'])
  t.equal(problemsByNode(fleet).size, 0)
})
