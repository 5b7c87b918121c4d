import { randomUUID } from 'node:crypto'
import t from 'tap'
import { createQuery, deleteQuery, queryFromApi, updateQuery } from '../../src/catalog/index.js'
import { withoutRevisions } from '../../src/catalog/fields.js'
import { openDatacenter, type Files } from './datacenter.js'

const queries = (...list: readonly object[]): Files => ({ 'conf/queries.json': { prepared_queries: list } })

/** Changing how IDs are derived would change them in every cluster. */
const idOfDb = 'b6ba95c0-4279-08e8-54e7-9a58a473802f'

t.test('a declared query equals the one that the API creates from the same fields', async t => {
  const dc = await openDatacenter(t)
  await dc.start(
    queries({
      name: 'DB',
      token: 'secret',
      dns: { ttl: '10s' },
      template: { type: 'name_prefix_match', regexp: '^db-(.*)$', remove_empty_tags: true },
      service: {
        service: 'db',
        failover: { nearest_n: 2, datacenters: ['dc2'] },
        only_passing: true,
        near: '_agent',
        ignore_check_ids: ['disk'],
        tags: ['${match(1)}'],
        node_meta: { a: '1' },
        service_meta: { b: '2' },
      },
    }),
  )
  const expected = queryFromApi({
    ID: idOfDb,
    Name: 'DB',
    Token: 'secret',
    DNS: { TTL: '10s' },
    Template: { Type: 'name_prefix_match', Regexp: '^db-(.*)$', RemoveEmptyTags: true },
    Service: {
      Service: 'db',
      Failover: { NearestN: 2, Datacenters: ['dc2'] },
      OnlyPassing: true,
      Near: '_agent',
      IgnoreCheckIDs: ['disk'],
      Tags: ['${match(1)}'],
      NodeMeta: { a: '1' },
      ServiceMeta: { b: '2' },
    },
  })
  t.strictSame(dc.catalog.queries.all().map(withoutRevisions), [expected])
  const { revision } = dc.catalog
  await dc.run(3000)
  t.equal(dc.catalog.revision, revision)
})

t.test('a declared query is read-only, retains its ID through edits, and is deleted with its declaration', async t => {
  const dc = await openDatacenter(t)
  const catchAll = { name: '', template: { type: 'name_prefix_match' }, service: { service: '${name.full}' } }
  const server = await dc.start(queries({ name: 'db', service: { service: 'db' } }, catchAll))
  const rejection = { status: 409, message: /^the query "db" is declared at .*queries.json:1: change it there$/ }
  await t.rejects(dc.catalog.execute(deleteQuery(idOfDb.toUpperCase())), rejection)
  await t.rejects(
    dc.catalog.execute(updateQuery(queryFromApi({ ID: idOfDb, Name: 'x', Service: { Service: 'x' } }))),
    rejection,
  )
  server.copy(queries({ name: 'db', service: { service: 'pg', failover: { targets: [{ datacenter: 'dc2' }] } } }))
  await dc.run()
  t.match(dc.catalog.queries.get(idOfDb)?.service, {
    service: 'pg',
    failover: { datacenters: ['dc2'], asTargets: true },
  })
  t.equal(dc.catalog.queries.all().length, 2)
  await dc.run(4000)
  t.strictSame(
    dc.catalog.queries.all().map(({ name }) => name),
    ['db'],
  )
})

t.test('a query of the API retains its name until it is deleted, and the declaration is reported', async t => {
  const dc = await openDatacenter(t)
  const id = randomUUID()
  await dc.catalog.execute(createQuery(queryFromApi({ ID: id, Name: 'db', Service: { Service: 'api' } })))
  const server = await dc.start(queries({ name: 'db', service: { service: 'db' } }))
  t.equal(dc.catalog.queries.named('db')?.id, id)
  t.strictSame(server.problems(), [
    'declared-rejected conf/queries.json:1: the query "db": a query with this name was created through the API',
  ])
  await dc.catalog.execute(deleteQuery(id))
  await dc.run()
  t.strictSame([dc.catalog.queries.named('db')?.id, server.problems()], [idOfDb, []])
})
