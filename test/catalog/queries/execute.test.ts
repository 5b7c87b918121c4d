import t from 'tap'
import { createQuery, preparedQueries, register, runQuery } from '../../../src/catalog/index.js'
import type { Catalog, Instance, QueryRun, RemoteDatacenters, ServiceQuery } from '../../../src/catalog/index.js'
import { failoverTargets } from '../../../src/catalog/queries/execute.js'
import { EmptyArray } from '../../support/empty.js'
import { FakeClock } from '../../support/fake-clock.js'
import { openCatalog } from '../samples.js'
import { queryData, queryId } from './samples.js'

const plainRun: QueryRun = { near: '', limit: 0, connect: false, agentNode: 'n3', address: '' }
// With this random source, a shuffle moves the first item to the end.
const runner = (catalog: Catalog) => ({ catalog, datacenter: 'dc1', random: () => 0 })

async function withNodes(catalog: Catalog, query: Partial<ServiceQuery> = {}): Promise<void> {
  for (let i = 1; i <= 4; i++)
    await catalog.execute(
      register({
        node: `n${i}`,
        address: `192.0.2.${i}`,
        taggedAddresses: { wan: `198.51.100.${i}` },
        service: { name: 'web' },
      }),
    )
  await catalog.execute(createQuery(queryData({ id: queryId(1), name: 'q', ttl: '90s', service: query })))
}

const nodesOf = (instances: readonly Instance[] = []): string => instances.map(({ node }) => node.node).join(' ')

void t.test('prepared query results are shuffled, sorted with the Near node first, and then limited', async t => {
  const { catalog } = await openCatalog(t)
  await withNodes(catalog)
  const cases: [string, Partial<QueryRun>, string, boolean][] = [
    ['shuffled only', {}, 'n2 n3 n4 n1', false],
    ['at most two', { limit: 2 }, 'n2 n3', false],
    ['near a node', { near: 'N1' }, 'n1 n2 n3 n4', true],
    ['near a node, limit 1', { near: 'n4', limit: 1 }, 'n4', true],
    ['near this agent', { near: '_agent' }, 'n3 n2 n4 n1', true],
    ['near the client address', { near: '_ip', address: '192.0.2.4' }, 'n4 n2 n3 n1', true],
    ['near an IPv4-mapped address', { near: '_ip', address: '::ffff:192.0.2.4' }, 'n4 n2 n3 n1', true],
    ['near a WAN address', { near: '_ip', address: '198.51.100.1' }, 'n1 n2 n3 n4', true],
    ['near an unknown address', { near: '_ip', address: '203.0.113.1' }, 'n2 n3 n4 n1', false],
    ['without a client address', { near: '_ip' }, 'n2 n3 n4 n1', false],
    ['near an unknown node', { near: 'nobody' }, 'n2 n3 n4 n1', true],
    ['Connect instances only', { connect: true }, '', false],
  ]
  for (const [what, run, nodes, ordered] of cases) {
    const outcome = await runQuery(runner(catalog), 'q', { ...plainRun, ...run })
    t.equal(nodesOf(outcome?.instances), nodes, what)
    t.match(outcome, { ordered, failovers: 0, datacenter: 'dc1' }, what)
  }
  t.equal(runQuery(runner(catalog), 'nobody', plainRun), undefined)
})

void t.test('a prepared query with a limit picks instances by best priority, and then by distance', async t => {
  const { catalog } = await openCatalog(t)
  await withNodes(catalog)
  for (const [node, priority] of [
    ['n2', 3],
    ['n3', 2],
  ] as const)
    await catalog.execute(register({ node, address: '192.0.2.9', service: { name: 'web', priority } }))
  const found = async (run: Partial<QueryRun>) =>
    nodesOf((await runQuery(runner(catalog), 'q', { ...plainRun, ...run }))?.instances)
  t.equal(await found({ limit: 3 }), 'n4 n1 n3')
  t.equal(await found({ limit: 1, near: 'n2' }), 'n4')
  t.equal(await found({ limit: 1, near: 'n1' }), 'n1')
  t.equal(await found({ near: 'n2' }), 'n2 n3 n4 n1', 'without a limit, the order is by distance alone')
})

void t.test('the ?near parameter overrides the Near field of a prepared query', async t => {
  const { catalog } = await openCatalog(t)
  await withNodes(catalog, { near: '_agent' })
  t.equal(nodesOf((await runQuery(runner(catalog), 'q', plainRun))?.instances), 'n3 n2 n4 n1')
  t.equal(nodesOf((await runQuery(runner(catalog), 'q', { ...plainRun, near: 'n4' }))?.instances), 'n4 n2 n3 n1')
})

/** Other datacenters that respond with the given number of instances, or not at all. */
function others(
  catalog: Catalog,
  counts: Readonly<Record<string, number | undefined>>,
): RemoteDatacenters & { readonly requests: string[] } {
  const requests: string[] = []
  return {
    requests,
    clock: new FakeClock(),
    nearest: () => Object.keys(counts),
    remote: (datacenter, query, limit) => {
      requests.push(`${datacenter} ${query.service} ${limit}`)
      const count = counts[datacenter]
      return Promise.resolve(count === undefined ? undefined : catalog.health.instances('web').slice(0, count))
    },
  }
}

void t.test('a prepared query without local results fails over to other datacenters in turn', async t => {
  const { catalog } = await openCatalog(t)
  await withNodes(catalog)
  for (const [i, failover] of [
    { nearestN: 1, datacenters: ['dc9', 'dc4', 'dc2', 'dc5'] },
    { nearestN: 0, datacenters: ['dc9', 'dc3'] },
    { nearestN: 3, datacenters: null },
  ].entries()) {
    await catalog.execute(
      createQuery(queryData({ id: queryId(10 + i), name: `absent${i}`, service: { service: 'absent', failover } })),
    )
  }
  const run = (name: string, remote: RemoteDatacenters) =>
    runQuery({ ...runner(catalog), others: remote }, name, { ...plainRun, limit: 5 })

  const some = others(catalog, { dc2: 0, dc3: undefined, dc4: 2, dc5: 1 })
  t.match(await run('absent0', some), { datacenter: 'dc4', failovers: 2, ordered: false, instances: { length: 2 } })
  t.strictSame(
    some.requests,
    ['dc2 absent 5', 'dc4 absent 5'],
    'unknown datacenters are skipped, and each is queried once until there are results',
  )

  t.match(
    await run('absent1', some),
    { datacenter: 'dc1', failovers: 1, instances: { length: 0 } },
    'an unreachable datacenter counts as a failover',
  )
  t.match(await run('absent2', others(catalog, { dc2: 0, dc3: 0, dc4: 0, dc5: 1 })), {
    datacenter: 'dc1',
    failovers: 3,
    instances: EmptyArray,
  })
  t.match(await run('absent2', others(catalog, {})), { failovers: 0, instances: EmptyArray })

  const unneeded = others(catalog, { dc2: 1 })
  await catalog.execute(
    createQuery(
      queryData({ id: queryId(20), name: 'here', service: { failover: { nearestN: 1, datacenters: null } } }),
    ),
  )
  t.match(await run('here', unneeded), { datacenter: 'dc1', failovers: 0, instances: { length: 4 } })
  t.strictSame(unneeded.requests, [])
})

void t.test('a prepared query fails over to the nearest N datacenters, then to listed ones that exist', t => {
  const cases: [number, string[] | null, string][] = [
    [0, null, ''],
    [0, [], ''],
    [2, null, 'dc2 dc3'],
    [9, null, 'dc2 dc3 dc4'],
    [1, ['dc4', 'dc2', 'dc3'], 'dc2 dc4 dc3'],
    [0, ['dc4', 'nowhere', 'dc4'], 'dc4'],
  ]
  for (const [nearestN, datacenters, wanted] of cases) {
    t.equal(
      failoverTargets({ failover: { nearestN, datacenters } }, ['dc2', 'dc3', 'dc4']).join(' '),
      wanted,
      `${nearestN} ${datacenters?.join() ?? 'none'}`,
    )
  }
  t.end()
})

void t.test('a DNS prepared query returns its TTL, failover datacenter and instances nearest the client', async t => {
  const { catalog } = await openCatalog(t)
  await withNodes(catalog, { near: '_ip' })
  await catalog.execute(
    createQuery(
      queryData({
        id: queryId(2),
        name: 'tpl',
        template: {},
        service: { service: '${name.full}', failover: { nearestN: 1, datacenters: null } },
      }),
    ),
  )
  const queries = preparedQueries({ ...runner(catalog), nodeName: 'n1', others: others(catalog, { dc2: 1 }) })
  const requests = await queries.resolve('Q', { address: '192.0.2.3', subnet: undefined })
  t.match(requests, { ttl: 90_000, ordered: true })
  t.equal(requests?.datacenter, undefined)
  t.equal(nodesOf(requests?.instances), 'n3 n2 n4 n1')
  t.equal(
    nodesOf((await queries.resolve('q', { address: '192.0.2.3', subnet: '192.0.2.4' }))?.instances),
    'n4 n2 n3 n1',
  )
  t.match(await queries.resolve('tpl-x', { address: '', subnet: undefined }), {
    ttl: undefined,
    ordered: false,
    datacenter: 'dc2',
    instances: { length: 1 },
  })
  t.equal(queries.resolve('nobody', { address: '', subnet: undefined }), undefined)
  t.equal(
    queries.resolve(queryId(2), { address: '', subnet: undefined }),
    undefined,
    'DNS does not resolve a template by its ID',
  )
})

void t.test(
  "only a machine fails over with its server's token, and sees no more than its own token allows",
  async t => {
    const { catalog } = await openCatalog(t)
    const service = { service: 'absent', failover: { nearestN: 1, datacenters: null } }
    await withNodes(catalog, service)
    await catalog.execute(createQuery(queryData({ id: queryId(2), name: 'own', token: 'local', service })))
    const results: Record<string, readonly Instance[]> = { blind: [], server: catalog.health.instances('web') }
    const remote: RemoteDatacenters = {
      ...others(catalog, { dc2: 0 }),
      remote: async (_datacenter, _query, limit, token) => results[token]?.slice(0, limit || undefined),
      tokensOfMachine: () => ['blind', 'server'],
    }
    const sees = (_: unknown, { node }: Instance): boolean => node.node !== 'n1'
    const run = async (name: string, isMachine: boolean) =>
      runQuery({ ...runner(catalog), others: remote, token: () => 'local', sees, isMachine }, name, {
        ...plainRun,
        limit: 2,
      })
    t.equal(nodesOf((await run('q', true))?.instances), 'n2 n3')
    for (const outcome of [await run('q', false), await run('own', true)])
      t.match(outcome, { instances: EmptyArray, failedDatacenters: ['dc2'] })
  },
)
