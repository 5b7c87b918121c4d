import t from 'tap'
import { statusReport, withLocalChecks } from '../../src/agent/index.js'
import { check, service } from './definitions.js'
import { agentDirs, startNode } from './node.js'

t.test("cached instances get the agent's own statuses, and its status report lists them", async t => {
  const { agent, catalog } = await startNode(t, agentDirs(t, {}))
  for (const id of ['failing', 'gone', 'healthy']) {
    const definition = service(id, { name: 'web', checks: [check(id, { status: 'passing' })] })
    await agent.registerService({ definition, replaceExistingChecks: false })
  }
  const own = catalog.health.instances('web')
  const cached = [...own, ...own.map(one => ({ ...one, node: { ...one.node, node: 'other' } }))]
  await agent.reportTtl('failing', 'critical', '')
  await agent.deregisterService('gone')
  t.strictSame(
    withLocalChecks(agent, cached).map(
      ({ node, service, checks }) => `${node.node} ${service.id} ${checks.at(-1)?.status}`,
    ),
    [
      'n1 failing critical',
      'n1 healthy passing',
      'other failing passing',
      'other gone passing',
      'other healthy passing',
    ],
  )
  const report = statusReport(agent)
  t.strictSame(report?.services, ['failing', 'healthy'])
  t.strictSame(report?.checks.toSorted(), [
    ['failing', 'failing', 'critical'],
    ['healthy', 'healthy', 'passing'],
  ])
})

t.test('a status report with too many entries has the latest changes, and no list of services', async t => {
  const checks = Array.from({ length: 600 }, (_, at) => ({ id: `c${at}`, name: 'c', ttl: '1h' }))
  const { agent } = await startNode(t, agentDirs(t, { 'a.json': { checks } }))
  await agent.reportTtl('c599', 'passing', '')
  const report = statusReport(agent)
  t.strictSame([report?.checks.length, report?.checks[0], report?.services], [500, ['c599', '', 'passing'], undefined])
})
