import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { until } from '../support/until.js'
import { startWebServer } from '../support/web-server.js'
import { agentDirs, startNode } from './node.js'

const declare = (port: number) => ({
  service: { name: 'db', tags_from_checks: { primary: { http: `http://127.0.0.1:${port}/`, interval: '1h' } } },
})

t.test('the agent is ready only once the tags that tags_from_checks derives are in the catalog', async t => {
  const { port } = await startWebServer(t)
  const { agent, catalog } = await startNode(t, agentDirs(t, { 'db.json': declare(port) }))
  const tags = await until('the agent is ready', () => agent.settled().ready && catalog.services.get('n1', 'db')?.tags)
  t.strictSame(tags, ['primary'])
})

t.test('a tag stays while its check changes its kind', async t => {
  const { port } = await startWebServer(t)
  const at = agentDirs(t, { 'db.json': declare(port) })
  const { agent } = await startNode(t, at)
  await until('the agent is ready', () => agent.settled().ready)
  const primary = { tcp: `127.0.0.1:${port}`, interval: '1h' }
  fs.writeFileSync(
    path.join(at.conf, 'db.json'),
    JSON.stringify({ service: { name: 'db', tags_from_checks: { primary } } }),
  )
  const tags = new Promise(resolve => {
    agent.onReload(() => {
      resolve(agent.services().get('db')?.definition.tags)
    })
  })
  await agent.reload('api')
  t.strictSame(await tags, ['primary'])
})

for (const [stop, grace, isAnnounced, expected] of [
  ['a planned restart', '10m', true, ['primary']],
  ['a restart that outlasts restart_grace', '1ms', true, []],
  ['a stop that is not a planned restart', '10m', false, []],
] as const)
  t.test(`after ${stop}, a service with tags_from_checks starts with the tags [${expected.join()}]`, async t => {
    const server = await startWebServer(t)
    const at = agentDirs(t, { 'db.json': declare(server.port), 'agent.json': { restart_grace: grace } })
    const first = await startNode(t, at)
    await until('the agent is ready', () => first.agent.settled().ready)
    if (isAnnounced) first.agent.prepareRestart()
    await first.stop()
    // The first result is held back, as that of a slow check would be.
    const { agent, catalog } = await startNode(t, at, {
      catalog: first.catalog,
      onRunner: ({ reports }) => Object.assign(reports, { report: () => undefined }),
    })
    t.strictSame(catalog.services.get('n1', 'db')?.tags, expected)
    if (expected.length > 0) await until('the agent is ready', () => agent.settled().ready)
    else t.match(agent.settled(), { ready: false, reason: /tags_from_checks/ })
  })
