// A server that has not seen a concurrent write yet must not act on what it saw before.
import t from 'tap'
import { createQuery, deleteQuery, deregister, register, updateQuery } from '../../../src/catalog/index.js'
import { queryData, queryId } from '../queries/samples.js'
import { checkData, openCatalog, raceWith, uuid } from '../samples.js'

const node = { node: 'n1', id: uuid('1'), address: '192.0.2.1' }

void t.test('a deregistered service leaves no check behind that was added meanwhile', async t => {
  const { catalog } = await openCatalog(t)
  await catalog.execute(register({ ...node, service: { name: 'web' } }))
  const addCheck = register({ ...node, checks: [checkData({ id: 'up', serviceId: 'web' })] })
  await raceWith(catalog, deregister({ node: 'n1', serviceId: 'web' }), addCheck)
  t.equal(catalog.checks.get('n1', 'up'), undefined)
})

void t.test('a node that gets an agent meanwhile does not lose its name to a registration', async t => {
  const { catalog } = await openCatalog(t)
  await catalog.execute(register(node))
  const addLiveness = register({ ...node, checks: [checkData({ id: 'serfHealth' })] })
  await raceWith(catalog, register({ ...node, id: uuid('2') }), addLiveness)
  t.equal(catalog.nodes.find('n1')?.id, node.id)
})

void t.test('an update does not bring back a prepared query that is deleted meanwhile', async t => {
  const { catalog } = await openCatalog(t)
  const query = queryData({ id: queryId(1), name: 'geo' })
  await catalog.execute(createQuery(query))
  await raceWith(catalog, updateQuery({ ...query, ttl: '5s' }), deleteQuery(query.id))
  t.equal(catalog.queries.get(query.id), undefined)
})
