import t from 'tap'
import { until } from '../../support/until.js'
import { ids, startWorld } from './world.js'

const paths = ['/v1/kv/app/key', '/v1/health/service/web', '/v1/session/list', '/v1/event/list']

void t.test('deleting an ACL token ends its blocking queries with 403, but not those of other tokens', async t => {
  const { catalog, get, put, holder, metrics } = await startWorld(t)
  const rules = ['agent', 'key', 'service'].map(word => `${word}_prefix "" { policy = "read" }`).join(' ')
  const lost = await holder(rules)
  const valid = await holder(rules)
  const asManager = { headers: { 'X-Consul-Token': ids.manager } }
  const accessor = catalog.tokens.withSecret(lost)?.accessor ?? ''
  const wait = async (secret: string, path: string): Promise<number> => {
    const headers = { 'X-Consul-Token': secret }
    const index = (await get(path, { headers })).headers['x-consul-index']?.toString() ?? ''
    return (await get(`${path}?index=${index}&wait=10m`, { headers })).status
  }
  const log = get('/v1/agent/monitor', { headers: { 'X-Consul-Token': lost } })
  let others = 0
  const waiting = paths.map(path => wait(lost, path))
  const patient = wait(valid, '/v1/kv/app/key').then(status => {
    others++
    return status
  })
  await until('the queries block', () => metrics.values.get('http.blocked_queries') === 4)
  const changed = await put(
    `/v1/acl/token/${accessor}`,
    { Description: 'it is there still', Policies: [{ Name: 'holder-0' }] },
    asManager,
  )
  t.equal(changed.status, 200)
  await get(`/v1/acl/token/${accessor}`, { method: 'DELETE', ...asManager })
  t.strictSame(await Promise.all(waiting), [403, 403, 403, 403])
  t.equal((await log).status, 200, 'the log stream has ended')
  t.equal(others, 0)
  await put('/v1/kv/app/key', 'x', asManager)
  t.equal(await patient, 200)
})
