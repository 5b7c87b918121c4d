import t, { type Test } from 'tap'
import {
  createQuery,
  deleteDeclaredKey,
  deleteDeclaredNode,
  deleteDeclaredQuery,
  deleteQuery,
  deregister,
  kvAcquire,
  kvCas,
  kvDelete,
  kvDeleteCas,
  kvDeleteTree,
  kvPut,
  kvRelease,
  memberAlive,
  memberLeft,
  mirrorKeys,
  mirrorNode,
  publishDigest,
  putDeclaredKey,
  putDeclaredNode,
  putDeclaredQuery,
  putInitialKey,
  register,
  releaseDeclaredKey,
  runTransaction,
  setOrigin,
  startMirror,
  syncNode,
  updateQuery,
  type CatalogCommand,
  type TxnOp,
} from '../../../src/catalog/index.js'
import { hours } from '../../../src/lib/time/duration.js'
import { declaredNodeId } from '../../../src/model/catalog/declared.js'
import { serviceWithDefaults } from '../../../src/model/catalog/service-fields.js'
import { agentInfo } from '../../cluster/membership/samples.js'
import { queryData, queryId } from '../queries/samples.js'
import { addSession, kvData, nodeData, openCatalog, outcomeOf, raceWith, serviceData, uuid } from '../samples.js'

const origin = { location: 'conf/a.json:1' }
const none = { services: [], checks: [] }
const declareKey = (key: string) => putDeclaredKey(kvData(key, 'file'), origin)
const declareNode = (node: string) =>
  putDeclaredNode({ node: nodeData({ node, id: declaredNodeId(node) }), ...none }, origin)

async function setup(t: Test) {
  const { catalog } = await openCatalog(t)
  const session = await addSession(catalog)
  return { catalog, session, valueOf: (key: string) => catalog.kv.get(key)?.value.toString() }
}

void t.test('the API cannot change, lock or delete a declared key', async t => {
  const { catalog, session, valueOf } = await setup(t)
  const data = kvData('app/a')
  await catalog.execute(declareKey(data.key))
  const writes: Record<string, CatalogCommand<unknown>> = {
    put: kvPut(data),
    cas: kvCas(data, 1),
    acquire: kvAcquire(data, session),
    release: kvRelease(data, session),
    delete: kvDelete(data.key),
    deleteCas: kvDeleteCas(data.key, 1),
    deleteTree: kvDeleteTree('app/'),
  }
  for (const [name, write] of Object.entries(writes)) t.equal(await outcomeOf(catalog, write), 'CATALOG_DECLARED', name)
  t.equal(valueOf(data.key), 'file')
})

void t.test('a write that leaves a declared key or node as it is succeeds', async t => {
  const { catalog } = await setup(t)
  const data = kvData('app/a', 'file')
  const node = nodeData({ node: 'rds', id: declaredNodeId('rds') })
  await catalog.execute(declareKey(data.key))
  await catalog.execute(declareNode(node.node))
  const { revision } = catalog
  t.equal(await outcomeOf(catalog, kvPut(data)), true)
  t.equal(await outcomeOf(catalog, kvCas(data, catalog.kv.get(data.key)?.modified ?? 0)), true)
  t.strictSame(await outcomeOf(catalog, register(node)), { writes: 0 })
  t.strictSame(await outcomeOf(catalog, deregister({ node: node.node, serviceId: 'absent' })), { writes: 0 })
  t.match(await runTransaction(catalog, [{ kind: 'node', verb: 'set', node, index: 0 }]), {
    results: [{ kind: 'node' }],
  })
  t.equal(catalog.revision, revision)
})

void t.test('a service without metadata equals a declared one with empty metadata', async t => {
  const { catalog } = await setup(t)
  const node = nodeData({ node: 'rds', id: declaredNodeId('rds') })
  const service = { ...serviceWithDefaults({ id: 'db', name: 'db', meta: {} }), node: 'rds' }
  await catalog.execute(putDeclaredNode({ node, services: [service], checks: [] }, origin))
  t.strictSame(await outcomeOf(catalog, register({ ...node, service: { name: 'db' } })), { writes: 0 })
})

void t.test('a write through the API loses against a concurrent declaration', async t => {
  const { catalog, valueOf } = await setup(t)
  await catalog.execute(publishDigest('kv', uuid('a'), 'digest'))
  await catalog.execute(kvPut(kvData('tree/old')))
  t.equal(await raceWith(catalog, kvPut(kvData('a')), declareKey('a')), 'CATALOG_DECLARED')
  t.equal(await raceWith(catalog, kvDeleteTree('tree/'), declareKey('tree/b')), 'CATALOG_DECLARED')
  t.strictSame(['a', 'tree/b'].map(valueOf), ['file', 'file'])
})

void t.test('files neither overwrite nor delete a locked key, also in a race', async t => {
  const { catalog, session, valueOf } = await setup(t)
  t.equal(await raceWith(catalog, declareKey('a'), kvAcquire(kvData('a', 'holder'), session)), 'KV_LOCKED')
  await catalog.execute(setOrigin('key', 'a', origin))
  t.equal(await outcomeOf(catalog, deleteDeclaredKey('a')), 'KV_LOCKED')
  t.equal(valueOf('a'), 'holder')
  await catalog.execute(kvRelease(kvData('a'), session))
  t.equal(await outcomeOf(catalog, deleteDeclaredKey('a')), true)
})

void t.test('files delete only a key that they own, and an initial value overwrites none', async t => {
  const { catalog, valueOf } = await setup(t)
  t.equal(await raceWith(catalog, putInitialKey(kvData('a', 'file')), kvPut(kvData('a', 'api'))), false)
  t.equal(await outcomeOf(catalog, deleteDeclaredKey('a')), false)
  t.equal(valueOf('a'), 'api')
  await catalog.execute(declareKey('b'))
  t.equal(await outcomeOf(catalog, releaseDeclaredKey('b')), false, 'it was not adopted')
  t.equal(await raceWith(catalog, deleteDeclaredKey('b'), setOrigin('key', 'b', undefined)), false)
  t.equal(valueOf('b'), 'file')
})

void t.test('files do not write or delete a mirrored key', async t => {
  const { catalog, valueOf } = await setup(t)
  await catalog.execute(declareKey('m/a'))
  await catalog.execute(startMirror({ address: 'consul', prefixes: ['m/'], excluded: [] }))
  await catalog.execute(mirrorKeys({ put: [kvData('m/a', 'consul')], remove: [] }))
  t.equal(await outcomeOf(catalog, declareKey('m/a')), 'CATALOG_MIRRORED')
  t.equal(await outcomeOf(catalog, putInitialKey(kvData('m/b'))), 'CATALOG_MIRRORED')
  t.equal(await outcomeOf(catalog, deleteDeclaredKey('m/a')), false)
  t.equal(valueOf('m/a'), 'consul')
})

void t.test('files do not take over a node of an agent, of the mirror or of the API', async t => {
  const { catalog } = await setup(t)
  const agent = agentInfo('agent', '1')
  await catalog.execute(memberAlive({ info: agent, tags: {} }))
  await catalog.execute(deregister({ node: 'agent' }))
  const copy = nodeData({ node: 'copy', id: declaredNodeId('copy'), origin: 'consul' })
  await catalog.execute(mirrorNode({ node: copy, put: none, remove: none }))
  await catalog.execute(register({ node: 'thief', id: declaredNodeId('twin'), address: '192.0.2.2' }))
  for (const name of ['agent', 'copy', 'n1', 'twin'])
    t.equal(await outcomeOf(catalog, declareNode(name)), 'CATALOG_NODE_NAME_TAKEN', name)
  const concurrent = register({ node: 'new', address: '192.0.2.3' })
  t.equal(await raceWith(catalog, declareNode('new'), concurrent), 'CATALOG_NODE_NAME_TAKEN')
  await catalog.execute(memberLeft(agent.id, hours(1)))
  t.equal(await outcomeOf(catalog, declareNode('agent')), true)
})

void t.test('files do not delete a node that something else has taken over', async t => {
  const { catalog } = await setup(t)
  await catalog.execute(setOrigin('node', 'n1', origin))
  t.equal(await outcomeOf(catalog, deleteDeclaredNode('n1')), false)
  t.ok(catalog.nodes.find('n1'))
})

void t.test('the API cannot change, rename or delete a declared node', async t => {
  const { catalog } = await setup(t)
  await catalog.execute(declareNode('db'))
  const { revision } = catalog
  const node = nodeData({ node: 'db', id: declaredNodeId('db') })
  const writes: Record<string, CatalogCommand<unknown>> = {
    register: register({ node: 'db', address: '192.0.2.2' }),
    rename: register({ ...node, node: 'other' }),
    deregister: deregister({ node: 'db' }),
    sync: syncNode({ node, put: { ...none, services: [serviceData({ node: 'db', id: 'web' })] }, remove: none }),
  }
  for (const [name, write] of Object.entries(writes)) t.equal(await outcomeOf(catalog, write), 'CATALOG_DECLARED', name)
  const ops: readonly TxnOp[] = [
    { kind: 'node', verb: 'delete', node, index: 0 },
    { kind: 'service', verb: 'set', node: 'db', service: { name: 'web' }, index: 0 },
    { kind: 'check', verb: 'set', check: { node: 'db', id: 'up' }, index: 0 },
  ]
  for (const op of ops) t.match(JSON.stringify(await runTransaction(catalog, [op])), /declared/i, op.kind)
  t.equal(catalog.revision, revision)
})

void t.test("files and the API do not change each other's prepared queries", async t => {
  const { catalog } = await setup(t)
  const ofApi = queryData({ id: queryId(1), name: 'api' })
  const ofFile = queryData({ id: queryId(2), name: 'file' })
  await catalog.execute(createQuery(ofApi))
  await catalog.execute(putDeclaredQuery(ofFile, origin))
  t.equal(await outcomeOf(catalog, putDeclaredQuery({ ...ofFile, name: 'api' }, origin)), 'QUERY_NAME_TAKEN')
  t.equal(await outcomeOf(catalog, deleteDeclaredQuery(ofApi.id)), false)
  t.equal(await outcomeOf(catalog, updateQuery({ ...ofFile, name: 'other' })), 'CATALOG_DECLARED')
  t.equal(await outcomeOf(catalog, deleteQuery(ofFile.id)), 'CATALOG_DECLARED')
  t.equal(await outcomeOf(catalog, putDeclaredQuery({ ...ofFile, ttl: '5s' }, origin)), true)
})
