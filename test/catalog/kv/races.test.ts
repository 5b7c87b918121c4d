import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import t from 'tap'
import {
  Catalog,
  createSession,
  deregister,
  destroySession,
  kvAcquire,
  kvCas,
  kvDelete,
  kvDeleteTree,
  kvPut,
  kvRelease,
  register,
  runTransaction,
} from '../../../src/catalog/index.js'
import { milliseconds, seconds } from '../../../src/lib/time/duration.js'
import { openMemoryStore } from '../../../src/store/index.js'
import { FakeClock } from '../../support/fake-clock.js'
import fc from '../../support/fast-check.js'
import { propertyRuns } from '../../support/property-runs.js'
import { openCatalog } from '../samples.js'
import { laggingStore } from './lagging-store.js'

const bytes = (text: string): Buffer => Buffer.from(text)
const entry = (key: string, value = 'x') => ({ key, flags: 0n, value: bytes(value) })
const session = (id: string, nodeChecks: readonly string[] = [], behavior = 'release') => ({
  id,
  node: 'n1',
  name: '',
  behavior,
  ttl: '',
  lockDelay: milliseconds(0),
  nodeChecks,
  serviceChecks: [],
  checks: [],
})

void t.test('exactly one of 100 sessions that concurrently acquire the same KV lock succeeds', async t => {
  const { catalog } = await openCatalog(t)
  await catalog.execute(register({ node: 'n1', address: '192.0.2.1' }))
  const ids = Array.from({ length: 100 }, () => randomUUID())
  await Promise.all(ids.map(id => catalog.execute(createSession(session(id), seconds(10)))))
  const outcomes = await Promise.all(ids.map(id => catalog.execute(kvAcquire(entry('lock', id), id))))
  t.equal(outcomes.filter(({ result }) => result).length, 1)
  const winner = ids[outcomes.findIndex(({ result }) => result)]
  t.match(catalog.kv.get('lock'), { session: winner, lockIndex: 1 })
  t.equal(catalog.kv.get('lock')?.value.toString(), winner)
})

void t.test('concurrent check-and-set increments of a KV counter lose no update', async t => {
  const { catalog } = await openCatalog(t)
  const raise = async (): Promise<void> => {
    for (;;) {
      const existing = catalog.kv.get('n')
      const next = String(Number(existing?.value.toString() ?? '0') + 1)
      if ((await catalog.execute(kvCas(entry('n', next), existing?.modified ?? 0))).result) return
    }
  }
  await Promise.all(Array.from({ length: 50 }, raise))
  t.equal(catalog.kv.get('n')?.value.toString(), '50')
})

void t.test('unconditional writes to one KV key commit in arrival order, and the last write wins', async t => {
  const store = openMemoryStore()
  const { catalog } = await openCatalog(t, { store })
  const writes = Array.from({ length: 200 }, (_, i) => catalog.execute(kvPut(entry('k', `v${i}`))))
  const revisions = (await Promise.all(writes)).map(({ revision }) => revision)
  t.strictSame(
    revisions,
    [...revisions].sort((a, b) => a - b),
    'in order of arrival',
  )
  t.equal(catalog.kv.get('k')?.value.toString(), 'v199')
})

void t.test('get-tree in a write transaction returns the keys as of the commit, even on a lagging server', async t => {
  const inner = openMemoryStore()
  const [near, far] = await Promise.all(
    [inner, laggingStore(inner, () => 20)].map(store => Catalog.open({ store, clock: new FakeClock() })),
  )
  if (near === undefined || far === undefined) throw new Error('expected two catalogs')
  const shown = async (): Promise<unknown> => {
    const outcome = await runTransaction(far, [
      { kind: 'kv', verb: 'get-tree', data: entry('tree/', ''), index: 0, session: '' },
      { kind: 'kv', verb: 'set', data: entry('seen', randomUUID()), index: 0, session: '' },
    ])
    return 'results' in outcome && outcome.results.flatMap(result => (result.kind === 'kv' ? [result.entry.key] : []))
  }
  await near.execute(kvPut(entry('tree/a')))
  await near.execute(kvPut(entry('tree/b')))
  t.strictSame(await shown(), ['tree/a', 'tree/b', 'seen'], 'new keys are included')
  await near.execute(kvDelete('tree/a'))
  t.strictSame(await shown(), ['tree/b', 'seen'], 'a deleted key is omitted')
  for (const catalog of [near, far]) catalog.close()
  await inner.close()
})

const keys = ['a', 'a/b', 'c']
const step = fc.record({
  /** Which of two servers gets the request. */
  server: fc.nat(1),
  do: fc.constantFrom(
    'put',
    'acquire',
    'acquire',
    'acquire',
    'release',
    'delete',
    'delete-tree',
    'create',
    'create',
    'destroy',
    'fail',
    'pass',
    'remove check',
    'remove node',
    'txn',
  ),
  key: fc.constantFrom(...keys),
  session: fc.nat(4),
  behavior: fc.constantFrom('release', 'delete'),
})

void t.test('with two lagging servers, no lock outlives its session, and no session has a critical check', async () => {
  await fc.assert(
    fc.asyncProperty(
      fc.array(fc.array(step, { minLength: 1, maxLength: 8 }), { maxLength: 8 }),
      fc.infiniteStream(fc.nat(4)),
      async (rounds, lags) => {
        const clock = new FakeClock()
        const inner = openMemoryStore({ clock })
        const store = laggingStore(inner, () => Number(lags.next().value))
        const servers = await Promise.all([Catalog.open({ store, clock }), Catalog.open({ store, clock })])
        const [first] = servers
        await first.execute(register({ node: 'n1', address: '192.0.2.1', checks: [{ id: 'c', status: 'passing' }] }))
        const made: string[] = []
        const take = async (one: typeof step extends fc.Arbitrary<infer Value> ? Value : never): Promise<unknown> => {
          const catalog = servers[one.server] ?? first
          const id = made.at(-1 - one.session) ?? randomUUID()
          switch (one.do) {
            case 'put':
              return catalog.execute(kvPut(entry(one.key, randomUUID())))
            case 'acquire':
              return catalog.execute(kvAcquire(entry(one.key, randomUUID()), id))
            case 'release':
              return catalog.execute(kvRelease(entry(one.key), id))
            case 'delete':
              return catalog.execute(kvDelete(one.key))
            case 'delete-tree':
              return catalog.execute(kvDeleteTree(one.key))
            case 'create':
              made.push(
                (await catalog.execute(createSession(session(randomUUID(), ['c'], one.behavior), seconds(10)))).result,
              )
              return
            case 'destroy':
              return catalog.execute(destroySession(id))
            case 'fail':
            case 'pass':
              return catalog.execute(
                register({
                  node: 'n1',
                  address: '192.0.2.1',
                  checks: [{ id: 'c', status: one.do === 'fail' ? 'critical' : 'passing' }],
                }),
              )
            case 'remove check':
              return catalog.execute(deregister({ node: 'n1', checkId: 'c' }))
            case 'remove node':
              return catalog.execute(deregister({ node: 'n1' }))
            default:
              return runTransaction(catalog, [
                { kind: 'kv', verb: 'lock', data: entry(one.key, 'txn'), index: 0, session: id },
                { kind: 'kv', verb: 'delete', data: entry('c'), index: 0, session: '' },
              ])
          }
        }
        try {
          for (const round of rounds) {
            const outcomes = await Promise.allSettled(round.map(take))
            for (const outcome of outcomes) {
              if (outcome.status === 'rejected')
                assert.match(
                  String(outcome.reason),
                  /invalid session|Missing|critical state|conflicted with other writes/,
                )
            }
            const fresh = await Catalog.open({ store: inner, clock })
            assertSound(fresh)
            fresh.close()
          }
        } finally {
          for (const server of servers) server.close()
          await inner.close()
        }
      },
    ),
    { numRuns: propertyRuns(250) },
  )
})

/** Invariants that must hold after any interleaving. */
function assertSound(catalog: Catalog): void {
  for (const key of keys) {
    const lock = catalog.locks.get(key)
    if (lock === undefined) continue
    assert.ok(catalog.kv.get(key), `the locked key ${key} exists`)
    if (lock.session !== '') assert.ok(catalog.sessions.get(lock.session), `${key} is held by an existing session`)
  }
  for (const { node, nodeChecks } of catalog.sessions.all()) {
    assert.ok(catalog.nodes.find(node), 'a session has a node')
    for (const check of nodeChecks)
      assert.equal(catalog.checks.get(node, check)?.status, 'passing', 'a session has checks that are not critical')
  }
}
