import t, { type Test } from 'tap'
import type { Agent } from '../../../src/agent/index.js'
import { until } from '../../support/until.js'
import { agentDirs, startNode } from '../node.js'

const ttl = { ttl: '1h', status: 'passing' }
const { signal } = new AbortController()

/** The agent's timers do not keep the process alive. */
function finished<Result>(wait: Promise<Result>): Promise<Result> {
  const keepAlive = setInterval(() => undefined, 1000)
  return wait.finally(() => {
    clearInterval(keepAlive)
  })
}

/** Returns the IDs of the checks that prevent the end of maintenance mode, while applications report these statuses. */
async function obstacles(
  agent: Agent,
  serviceId: string | undefined,
  reports: Record<string, 'passing' | 'warning' | 'critical'>,
) {
  const unready = agent.recovery.untilPassing(serviceId, 300, signal)
  await Promise.all(Object.entries(reports).map(([id, status]) => agent.reportTtl(id, status, '')))
  return (await finished(unready)).map(({ check }) => check.id).sort()
}

for (const serviceId of ['web', undefined])
  void t.test(`after a drain of ${serviceId ?? 'the node'}, only a warning from before it is accepted`, async t => {
    const checks = ['old', 'new'].map(id => ({ id, ...ttl }))
    const dirs = agentDirs(t, { 'a.json': { service: { name: 'web', checks } } })
    const first = await startNode(t, dirs)
    await first.agent.reportTtl('old', 'warning', '')
    await first.agent.setMaintenance(serviceId, true, '')
    await first.agent.reportTtl('new', 'warning', '')
    await first.agent.setMaintenance(serviceId, true, 'again')
    await first.stop()
    const { agent } = await startNode(t, dirs)
    t.strictSame(await obstacles(agent, serviceId, { old: 'warning', new: 'warning' }), ['new'])
    t.strictSame(await obstacles(agent, serviceId, { old: 'warning', new: 'passing' }), [])
    await agent.setMaintenance(serviceId, false, '')
    t.strictSame(await obstacles(agent, serviceId, { old: 'warning', new: 'warning' }), [], 'without a drain')
  })

void t.test('a warning from before a drain is accepted after a second check has changed its ID', async t => {
  const dirs = agentDirs(t, { 'a.json': { service: { name: 'web', check: ttl } } })
  const { agent } = await startNode(t, dirs)
  await agent.reportTtl('service:web', 'warning', '')
  await agent.setMaintenance('web', true, '')
  dirs.write('a.json', { service: { name: 'web', checks: [ttl, { id: 'new', ...ttl }] } })
  await agent.reload('api')
  t.strictSame(await obstacles(agent, 'web', { 'service:web:1': 'warning', 'new': 'warning' }), ['new'])
})

async function startWithAlias(t: Test, alias: (nodeId: string) => object) {
  const dirs = agentDirs(t, { 'db.json': { service: { name: 'db', check: { id: 'up', ...ttl } } } })
  const { agent } = await startNode(t, dirs)
  const services = [
    { name: 'web', check: { id: 'direct', ...alias(agent.nodeId) } },
    { name: 'proxy', check: { id: 'indirect', alias_service: 'web' } },
  ]
  dirs.write('web.json', { services })
  await agent.reload('api')
  await agent.setMaintenance(undefined, true, '')
  await until('the aliases are critical', () =>
    ['direct', 'indirect'].every(id => agent.checks().get(id)?.output.includes('failing')),
  )
  return agent
}

for (const [how, node] of Object.entries({ 'no node': () => '', 'its name': () => 'N1', 'its ID': (id: string) => id }))
  void t.test(`the end of a node's drain does not wait for an alias of this node with ${how}`, async t => {
    const agent = await startWithAlias(t, id => ({ alias_service: 'db', alias_node: node(id) }))
    t.strictSame(await obstacles(agent, undefined, { up: 'passing' }), [])
    t.strictSame(await obstacles(agent, undefined, { up: 'warning' }), ['up'])
  })

void t.test('an alias of a service that stays drained holds only the end of its own drain', async t => {
  const agent = await startWithAlias(t, () => ({ alias_service: 'db' }))
  for (const id of ['db', 'proxy']) await agent.setMaintenance(id, true, '')
  t.strictSame(await obstacles(agent, undefined, { up: 'critical' }), [])
  await agent.setMaintenance(undefined, false, '')
  t.ok(await finished(agent.recovery.untilServed(undefined, 10_000, signal)))
  await agent.reportTtl('up', 'passing', '')
  t.strictSame(await obstacles(agent, 'proxy', {}), ['indirect'])
  await agent.setMaintenance('db', false, '')
  t.strictSame(await obstacles(agent, 'proxy', {}), [])
})
