// A server that has not seen a concurrent write yet must not act on what it saw before.
import t, { type Test } from 'tap'
import {
  createSession,
  destroySession,
  kvAcquire,
  kvCopy,
  kvPut,
  kvRelease,
  register,
  runTransaction,
  type Catalog,
  type CatalogCommand,
  type TxnOp,
} from '../../../src/catalog/index.js'
import { seconds } from '../../../src/lib/time/duration.js'
import { addSession, kvData, nodeData, openCatalog, outcomeOf, raceWith, uuid } from '../samples.js'

async function setup(t: Test) {
  const { catalog } = await openCatalog(t)
  return { catalog, first: await addSession(catalog, uuid('1')), second: await addSession(catalog, uuid('2')) }
}

/** Like {@link raceWith} for a transaction. Resolves to whether it was committed. */
async function raceTransaction(catalog: Catalog, ops: readonly TxnOp[], concurrent: CatalogCommand<unknown>) {
  const execute = async <Result>(command: CatalogCommand<Result>) => {
    const stale = [command(catalog)]
    await catalog.execute(concurrent)
    return catalog.execute(state => stale.pop() ?? command(state))
  }
  return 'results' in (await runTransaction({ execute } as Catalog, ops))
}

void t.test('a session that is destroyed meanwhile gets no lock', async t => {
  const { catalog, first, second } = await setup(t)
  t.equal(await raceWith(catalog, kvAcquire(kvData('a'), first), destroySession(first)), 'KV_SESSION')
  await raceWith(catalog, kvCopy(kvData('b'), { session: second, lockIndex: 1 }), destroySession(second))
  t.equal(catalog.kv.get('b')?.session, '')
})

void t.test('a write or a release does not undo a change of the lock', async t => {
  const { catalog, first, second } = await setup(t)
  await catalog.execute(kvAcquire(kvData('a'), first))
  t.equal(await raceWith(catalog, kvRelease(kvData('a'), first), destroySession(first)), false)
  await raceWith(catalog, kvPut(kvData('a', 'new')), kvAcquire(kvData('a'), second))
  t.equal(catalog.kv.get('a')?.session, second)
})

void t.test('a transaction fails if a key or a node that it has checked changes before the commit', async t => {
  const { catalog } = await setup(t)
  const kv = (verb: string, key: string): TxnOp => ({ kind: 'kv', verb, data: kvData(key), index: 0, session: '' })
  t.notOk(await raceTransaction(catalog, [kv('check-not-exists', 'a'), kv('set', 'b')], kvPut(kvData('a'))))
  t.notOk(await raceTransaction(catalog, [kv('delete-cas', 'c'), kv('set', 'b')], kvPut(kvData('c'))))
  const index = catalog.nodes.find('n1')?.modified ?? 0
  const cas: TxnOp = { kind: 'node', verb: 'cas', node: nodeData({ node: 'n1', address: '192.0.2.2' }), index }
  t.notOk(await raceTransaction(catalog, [cas], register({ node: 'n1', address: '192.0.2.3' })))
  t.strictSame([catalog.kv.get('b'), catalog.nodes.find('n1')?.address], [undefined, '192.0.2.3'])
})

void t.test('a check-and-set of a service fails if the service changes before the commit', async t => {
  const { catalog } = await setup(t)
  const cas: TxnOp = {
    kind: 'service',
    verb: 'cas',
    node: 'n1',
    service: { id: 'web', name: 'web', port: 1 },
    index: 0,
  }
  const concurrent = register({ node: 'n1', skipNodeUpdate: true, service: { name: 'web', port: 2 } })
  t.notOk(await raceTransaction(catalog, [cas], concurrent))
  t.equal(catalog.services.get('n1', 'web')?.port, 2)
})

void t.test('a lock delay that starts meanwhile holds, although the key was deleted with its session', async t => {
  const { catalog, first } = await setup(t)
  const holder = { id: uuid('3'), node: 'n1', name: '', behavior: 'delete', ttl: '', lockDelay: seconds(15) }
  await catalog.execute(createSession({ ...holder, nodeChecks: [], serviceChecks: [], checks: [] }, seconds(10)))
  const acquire = kvAcquire(kvData('a'), first)
  const stale = [acquire(catalog)]
  await catalog.execute(kvAcquire(kvData('a'), holder.id))
  await catalog.execute(destroySession(holder.id))
  t.equal(await outcomeOf(catalog, state => stale.pop() ?? acquire(state)), false)
})
