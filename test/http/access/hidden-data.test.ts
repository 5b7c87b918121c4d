// Responses that would show or change what a token has no permission for, in states that the tables do not set up.
import t from 'tap'
import { createQuery, putDeclaredNode, startMirror } from '../../../src/catalog/index.js'
import { declaredNodeId } from '../../../src/model/catalog/declared.js'
import { queryData, queryId } from '../../catalog/queries/samples.js'
import { checkData, nodeData, serviceData } from '../../catalog/samples.js'
import { openConf } from '../../config/support.js'
import { startWorld, type World } from './world.js'

const as = async ({ holder }: World, rules: string) => ({ headers: { 'X-Consul-Token': await holder(rules) } })
const may = (resource: string, name: string, level = 'read'): string => `${resource} "${name}" { policy = "${level}" } `

void t.test("a query's token is shown only with acl:write", async t => {
  const world = await startWorld(t)
  await world.catalog.execute(createQuery(queryData({ id: queryId(1), name: 'q', token: 'stored-secret' })))
  for (const path of ['/v1/query', `/v1/query/${queryId(1)}`, '/v1/query/q/explain']) {
    t.match((await world.get(path, await as(world, 'acl = "write"'))).body, 'stored-secret', path)
    const { status, body } = await world.get(path, await as(world, `acl = "read" ${may('query', 'q', 'write')}`))
    t.strictSame([status, body.includes('stored-secret')], [200, false], path)
  }
})

void t.test('WAN members and excluded prefixes are listed only with read permission on them', async t => {
  const world = await startWorld(t)
  await world.catalog.execute(startMirror({ address: 'consul', prefixes: ['m/'], excluded: ['m/a', 'm/b'] }))
  const read = async (path: string, rules: string) => (await world.get(path, await as(world, rules))).json()
  t.strictSame(await read('/v1/agent/members?wan=1', may('node', 'other')), [])
  t.match(await read('/v1/agent/members?wan=1', may('node', 'n1')), [{ Name: 'n1.dc1' }])
  const mirror = await read('/v1/operator/mirror', `operator = "read" ${may('key', 'm/b')}`)
  t.strictSame((mirror as { readonly Excluded: unknown }).Excluded, ['m/b'])
})

void t.test("a report for an external node's check requires write permission on its service or node", async t => {
  const reported: string[] = []
  const reportTtl = (_node: string, id: string) => Promise.resolve(void reported.push(id))
  const world = await startWorld(t, { externalChecks: { reportTtl } })
  const node = 'db'
  const declared = {
    node: nodeData({ node, id: declaredNodeId(node) }),
    services: [serviceData({ node, id: 'pg' })],
    checks: [checkData({ node, id: 'up', serviceId: 'pg', type: 'ttl' }), checkData({ node, id: 'disk', type: 'ttl' })],
  }
  await world.catalog.execute(putDeclaredNode(declared, { location: 'a.json:1' }))
  for (const [rules, allowed] of [
    [may('service', 'pg', 'write'), 'up'],
    [may('node', 'db', 'write'), 'disk'],
  ] as const) {
    const options = await as(world, rules)
    for (const id of ['up', 'disk']) await world.put(`/v1/agent/check/pass/${id}?node=db`, undefined, options)
    t.strictSame(reported.splice(0), [allowed])
  }
})

void t.test('a config file is shown by what it has now, and its comments only with read on all keys', async t => {
  const world = await startWorld(t)
  const conf = openConf(t, { 'a.json': '{service: {name: "web"}} // a note' })
  world.agent.files = conf.load().files
  const web = may('agent', 'n1') + may('service', 'web')
  const everything = may('agent', 'n1') + ['service', 'node', 'key'].map(one => may(`${one}_prefix`, '')).join('')
  const show = async (rules: string) =>
    world.get(`/v1/agent/config/file?path=${encodeURIComponent(conf.path('a.json'))}`, await as(world, rules))
  t.match((await show(web)).body, /web.*\/\/\*+"/)
  t.match((await show(everything)).body, 'a note')
  conf.write('a.json', { kv: [{ key: 'db/password', value: 'hunter2' }] })
  t.equal((await show(web)).status, 404)
  t.equal((await show(everything)).status, 200)
})

void t.test('a config file that declares a key or a query is listed only with read permission on that', async t => {
  const world = await startWorld(t)
  const files = {
    'key.json': { kv: [{ key: 'a', value: '1' }] },
    'query.json': { prepared_queries: [{ name: 'q', service: { service: 'web' } }] },
  }
  world.agent.files = openConf(t, files).load().files
  const listed = async (rules: string) => {
    const { body } = await world.get('/v1/agent/config', await as(world, may('agent', 'n1') + rules))
    return Object.keys(files).filter(name => body.includes(name))
  }
  t.strictSame([await listed(may('key', 'a')), await listed(may('query', 'q'))], [['key.json'], ['query.json']])
})
