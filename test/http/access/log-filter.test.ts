import http from 'node:http'
import t from 'tap'
import { withoutKeys } from '../../../src/http/access/log-filter.js'
import type { LogLine } from '../../../src/lib/telemetry/index.js'
import { until } from '../../support/until.js'
import { ids, startWorld } from './world.js'

const lineOf = (fields: object): LogLine => ({
  level: 'info',
  text: JSON.stringify(fields),
  json: JSON.stringify({ '@level': 'info', '@timestamp': '', '@message': 'something', ...fields }),
})

void t.test('only a denial of something other than a key retains its details', async t => {
  const isShown = (fields: object): boolean => withoutKeys(lineOf({ ...fields, name: 'db/pw' })).json.includes('db/pw')
  t.equal(isShown({ '@module': 'acl', 'needs': 'node:read' }), true)
  t.equal(isShown({ '@module': 'acl', 'needs': 'key:read' }), false)
  t.equal(isShown({ '@module': 'http', 'needs': 'node:read' }), false)
})

void t.test('the monitor names keys only while its token may read them all', async t => {
  const world = await startWorld(t)
  const asManager = { headers: { 'X-Consul-Token': ids.manager } }
  const readsAgent = 'agent_prefix "" { policy = "read" }'
  /** Returns what the monitor shows until its token has only `later`. */
  const monitor = async (Name: string, Rules: string, later: string): Promise<string> => {
    const { ID } = (await world.put('/v1/acl/policy', { Name, Rules }, asManager)).json() as { readonly ID: string }
    const created = await world.put('/v1/acl/token', { Policies: [{ ID }] }, asManager)
    const { SecretID } = created.json() as { readonly SecretID: string }
    let shown = ''
    http.get(`http://127.0.0.1:${world.port}/v1/agent/monitor`, { headers: { 'X-Consul-Token': SecretID } }, response =>
      response.on('data', (chunk: Buffer) => (shown += chunk.toString())),
    )
    await until('the monitor has started', () => world.logs.subscribers.size === 1)
    for (const { on } of world.logs.subscribers) on(lineOf({ '@module': 'declared', 'key': 'db/pw' }))
    await until('the line has arrived', () => shown !== '')
    await world.put(`/v1/acl/policy/${ID}`, { Name, Rules: later }, asManager)
    await until('the monitor has ended', () => world.logs.subscribers.size === 0)
    return shown
  }
  t.match(await monitor('some', readsAgent, ''), /key=.?<hidden>/)
  t.match(await monitor('all', `${readsAgent} key_prefix "" { policy = "read" }`, readsAgent), 'db/pw')
})
