import { randomUUID } from 'node:crypto'
import path from 'node:path'
import t from 'tap'
import { createQuery, queryFromApi, register } from '../../src/catalog/index.js'
import { unresolvedHostName } from '../../src/model/catalog/host-names.js'
import { unrestrictedCaller } from '../../src/policy/index.js'
import { addPolicy } from '../acl/store/requests.js'
import { callerWith } from '../support/caller.js'
import { openDatacenter, type Files } from './datacenter.js'

const conf = (content: object): Files => ({ 'conf/a.json': content })
const query = (name: string, more: object = {}, service: object = {}) => ({
  name,
  service: { service: 'db', ...service },
  ...more,
})

t.test('a plan reports the same problems before a reload as the server does after it', async t => {
  const dc = await openDatacenter(t)
  await addPolicy(dc.catalog, 'taken')
  await dc.catalog.execute(createQuery(queryFromApi({ ID: randomUUID(), Name: 'taken', Service: { Service: 'x' } })))
  await dc.catalog.execute(register({ node: 'taken', address: '192.0.2.1' }))
  dc.otherDatacenters.push('dc2')
  dc.recursors = []
  const server = await dc.start(conf({ acl: { enabled: true } }))
  const files = conf({
    acl: {
      enabled: true,
      declared: {
        policies: ['taken', 'new'].map(name => ({ name, rules: '' })),
        roles: [{ name: 'r', policies: ['new'] }],
      },
    },
    prepared_queries: [
      query('taken'),
      query('revoked', { token: randomUUID() }),
      query('far', {}, { failover: { datacenters: ['dc1', 'dc2', 'dc9'] } }),
      query('geo-', { template: { type: 'name_prefix_match' } }, { failover: { datacenters: ['${name.suffix}'] } }),
    ],
    nodes: [
      { name: 'taken', address: '192.0.2.2', services: [{ name: 'cache' }] },
      { name: 'rds', address: '192.0.2.3', services: [{ name: 'db', address: 'db.example.com' }] },
    ],
  })
  const expected = [
    'declared-rejected conf/a.json:1: the policy "taken": there is already a policy "taken", which was created through the API',
    'declared-rejected conf/a.json:1: the query "taken": a query with this name was created through the API',
    'declared-unusable conf/a.json:1: the query "revoked": its token does not exist or has expired, so its lookups fail',
    'declared-failover conf/a.json:1: the query "far": its failover skips "dc9": no such datacenter is known',
    'declared-rejected conf/a.json:1: the node "taken": a node with this name was registered through the API',
    'declared-host-name conf/a.json:1: the node "rds": DNS returns only a CNAME for the host name "db.example.com", which most clients do not follow',
  ]
  const { revision } = dc.catalog
  t.strictSame(await server.plannedProblems(files), expected)
  t.equal(dc.catalog.revision, revision)

  server.declarations.setLeader(true)
  server.write(files)
  await dc.run(10_000)
  t.strictSame(server.problems(), expected)
  t.strictSame(await server.plannedProblems(), expected)
  t.strictSame(await server.plan({}), ['add taken', 'add taken', 'add taken'])
  t.strictSame(await server.plan({}, callerWith('')), [])

  const behind = (type: 'service' | 'query' | 'node', name: string, caller = unrestrictedCaller) =>
    server.declarations.problemsBehind({ type, name }, caller).map(({ code }) => code)
  t.strictSame(
    [behind('query', 'REVOKED'), behind('node', 'taken'), behind('service', 'cache'), behind('service', 'taken')],
    [['declared-unusable'], ['declared-rejected'], ['declared-rejected'], []],
  )
  const node = 'node "taken" { policy = "read" }'
  const service = 'service "cache" { policy = "read" }'
  t.strictSame(
    [node, service, node + service].map(rules => behind('service', 'cache', callerWith(rules))),
    [[], [], ['declared-rejected']],
  )
  t.strictSame(behind('query', 'revoked', callerWith(node)), [])
})

t.test("a plan accepts a query's token that the files add, and reports one that they remove", async t => {
  const dc = await openDatacenter(t)
  const server = await dc.start(conf({ acl: { enabled: true } }))
  server.declarations.setLeader(true)
  const token = randomUUID()
  const withTokens = (...tokens: readonly object[]): Files => ({
    secret: token,
    ...conf({ acl: { enabled: true, declared: { tokens } }, prepared_queries: [query('db', { token })] }),
  })
  const files = withTokens({ name: 't', secret_file: path.join(server.directory, 'secret') })
  t.strictSame(await server.plannedProblems(files), [])
  server.write(files)
  await dc.run()
  t.strictSame(server.problems(), [])
  const planned = await server.plannedProblems(withTokens())
  t.match(planned, [/^declared-unusable/])
  server.write(withTokens())
  await dc.run()
  t.strictSame(server.problems(), planned)
})

t.test('a plan reports that the files of the servers differ, unless a reload would change them', async t => {
  const dc = await openDatacenter(t)
  const files = (name: string): Files => conf({ prepared_queries: [query(name)] })
  await dc.start(files('a'))
  const second = await dc.start(files('b'))
  await dc.run(3000)
  t.match(await second.plannedProblems(), [/^declared-conflict/])
  t.strictSame(await second.plannedProblems(files('a')), [])
})

t.test('only a host name outside the domains needs recursors', async t => {
  const settings = { domain: 'consul', altDomain: 'alt.test', recursors: [] }
  const needed = ['db.example.com', 'db', 'notconsul']
  const others = ['', '192.0.2.1', '2001:db8::1', 'db.service.consul', 'DB.node.Alt.Test.']
  const unresolved = (more: object) =>
    [...needed, ...others].filter(one => unresolvedHostName(one, { ...settings, ...more }))
  t.strictSame(unresolved({}), needed)
  t.strictSame(unresolved({ recursors: ['192.0.2.53:53'] }), [])
})
