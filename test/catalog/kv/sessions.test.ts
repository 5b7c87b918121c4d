import t from 'tap'
import {
  Catalog,
  createSession,
  deregister,
  destroySession,
  kvAcquire,
  kvPut,
  kvRelease,
  pushNode,
  register,
  removeNode,
  startSessionReaper,
} from '../../../src/catalog/index.js'
import type { SessionRequest } from '../../../src/catalog/index.js'
import { MusterError } from '../../../src/lib/errors.js'
import { milliseconds, seconds } from '../../../src/lib/time/duration.js'
import { openLmdbStore, openMemoryStore } from '../../../src/store/index.js'
import type { Store } from '../../../src/store/index.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingLog } from '../../support/recording-log.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'
import { checkData, nodeData, openCatalog, serviceData, uuid } from '../samples.js'

const entry = (key: string) => ({ key, flags: 0n, value: Buffer.from('x') })

const request = (given: Partial<SessionRequest> & { readonly id: string }): SessionRequest => ({
  node: 'n1',
  name: '',
  behavior: '',
  ttl: '',
  lockDelay: milliseconds(0),
  nodeChecks: [],
  serviceChecks: [],
  checks: [],
  ...given,
})

const create = (catalog: Catalog, given: Partial<SessionRequest> & { readonly id: string }) =>
  catalog.execute(createSession(request(given), seconds(10)))

/** Registers node n1 with a node check, and the service web with a service check. */
async function prepare(catalog: Catalog): Promise<void> {
  await catalog.execute(
    register({
      node: 'n1',
      address: '192.0.2.1',
      service: { name: 'web' },
      checks: [
        { id: 'node', status: 'passing' },
        { id: 'web', status: 'passing', serviceId: 'web' },
      ],
    }),
  )
}

const failWeb = (catalog: Catalog) =>
  catalog.execute(
    register({ node: 'n1', address: '192.0.2.1', checks: [{ id: 'web', status: 'critical', serviceId: 'web' }] }),
  )

void t.test('a session is invalidated in the same transaction as the change that causes it', async t => {
  const sync =
    (remove: { services: string[]; checks: string[] }, status = 'passing') =>
    (catalog: Catalog) =>
      pushNode(catalog, {
        node: nodeData({ node: 'n1' }),
        put: { services: [], checks: status === 'passing' ? [] : [checkData({ id: 'node', status })] },
        remove,
      })
  const nothing = { services: [], checks: [] }
  const causes: readonly [string, Partial<SessionRequest>, (catalog: Catalog) => Promise<unknown>][] = [
    ['it is destroyed', {}, catalog => catalog.execute(destroySession(uuid('a')))],
    [
      'its check turns critical',
      { nodeChecks: ['node'] },
      catalog =>
        catalog.execute(register({ node: 'N1', address: '192.0.2.1', checks: [{ id: 'node', status: 'critical' }] })),
    ],
    ['anti-entropy sets its check to critical', { checks: ['node'] }, sync(nothing, 'critical')],
    ['its service check turns critical', { serviceChecks: ['web'] }, failWeb],
    [
      'its check is removed',
      { nodeChecks: ['node'] },
      catalog => catalog.execute(deregister({ node: 'n1', checkId: 'node' })),
    ],
    ['anti-entropy removes its check', { nodeChecks: ['node'] }, sync({ services: [], checks: ['node'] })],
    [
      'its service is removed',
      { serviceChecks: ['web'] },
      catalog => catalog.execute(deregister({ node: 'n1', serviceId: 'web' })),
    ],
    ['anti-entropy removes its service', { serviceChecks: ['web'] }, sync({ services: ['web'], checks: [] })],
    ['its node is removed', {}, catalog => catalog.execute(removeNode('n1'))],
    ['its node is deregistered', {}, catalog => catalog.execute(deregister({ node: 'n1' }))],
  ]
  for (const [what, depends, cause] of causes) {
    await t.test(`a session releases its locks when ${what}`, async t => {
      const { catalog } = await openCatalog(t)
      await prepare(catalog)
      await create(catalog, { id: uuid('a'), ...depends })
      await create(catalog, { id: uuid('b'), ...depends, behavior: 'delete' })
      await catalog.execute(kvAcquire(entry('kept'), uuid('a')))
      await catalog.execute(kvAcquire(entry('gone'), uuid('b')))
      const before = catalog.revision
      const topics = [
        catalog.sessions.topics.all(),
        catalog.sessions.topics.one(uuid('a')),
        catalog.sessions.topics.ofNode('n1'),
        catalog.kv.topics.one('kept'),
      ]
      await cause(catalog)
      t.equal(catalog.revision, before + 1, 'one transaction')
      t.equal(catalog.sessions.get(uuid('a')), undefined)
      for (const topic of topics) t.equal(topic.index, before + 1, topic.name)
      t.matchStrict(catalog.kv.get('kept'), { session: '', lockIndex: 1, modified: before + 1 })
      if (what === 'it is destroyed') return
      t.equal(catalog.sessions.get(uuid('b')), undefined)
      t.equal(catalog.kv.get('gone'), undefined)
    })
  }
})

void t.test('a session survives changes to checks and nodes that it does not depend on', async t => {
  const { catalog } = await openCatalog(t)
  await prepare(catalog)
  await create(catalog, { id: uuid('a'), nodeChecks: ['node'] })
  await failWeb(catalog)
  await catalog.execute(register({ node: 'n2', address: '192.0.2.2', checks: [{ id: 'node', status: 'critical' }] }))
  await catalog.execute(
    register({
      node: 'n1',
      address: '192.0.2.9',
      service: serviceData({ id: 'web', port: 5 }),
      checks: [{ id: 'node', status: 'warning' }],
    }),
  )
  await catalog.execute(removeNode('n2'))
  t.ok(catalog.sessions.get(uuid('A')), 'session IDs are case-insensitive')
})

void t.test("an invalid session request is rejected with Consul's message", async t => {
  const { catalog } = await openCatalog(t)
  await prepare(catalog)
  await failWeb(catalog)
  const cases: readonly [Partial<SessionRequest>, string][] = [
    [{ node: '' }, 'Must provide Node'],
    [{ node: 'absent' }, 'apply failed: Missing node registration'],
    [{ behavior: 'keep' }, "Invalid Behavior setting 'keep'"],
    [{ ttl: 'soon' }, 'Session TTL \'soon\' invalid: time: invalid duration "soon"'],
    [{ ttl: '9.5s' }, "Invalid Session TTL '9500000000', must be between [10s=24h0m0s]"],
    [{ ttl: '24h1s' }, "Invalid Session TTL '86401000000000', must be between [10s=24h0m0s]"],
    [{ serviceChecks: ['absent'] }, "apply failed: Missing check 'absent' registration"],
    [{ serviceChecks: ['web'] }, "apply failed: Check 'web' is in critical state"],
  ]
  for (const [given, message] of cases) {
    await t.rejects(create(catalog, { id: uuid('a'), ...given }), { code: 'SESSION_INVALID', status: 500, message })
  }
  t.strictSame(catalog.sessions.all(), [])
})

void t.test('during a lock delay a key cannot be locked, but plain writes succeed', async t => {
  const clock = new FakeClock()
  const { catalog } = await openCatalog(t, { clock, store: openMemoryStore({ clock }) })
  await prepare(catalog)
  for (const digit of ['a', 'b', 'c'])
    await create(catalog, { id: uuid(digit), lockDelay: digit === 'a' ? seconds(5) : seconds(600) })
  const acquire = async (key: string): Promise<boolean> =>
    (await catalog.execute(kvAcquire(entry(key), uuid('c')))).result
  await catalog.execute(kvAcquire(entry('a'), uuid('a')))
  await catalog.execute(kvAcquire(entry('b'), uuid('b')))
  await catalog.execute(destroySession(uuid('a')))
  await catalog.execute(destroySession(uuid('b')))
  t.equal(await acquire('a'), false)
  t.equal((await catalog.execute(kvPut({ ...entry('a'), value: Buffer.from('plain') }))).result, true)
  await clock.advance(4999)
  t.equal(await acquire('a'), false)
  await clock.advance(1)
  t.equal(await acquire('a'), true)
  t.equal(await acquire('b'), false, 'a longer lock delay still applies')
  await clock.advance(55_000)
  t.equal(await acquire('b'), true, 'a lock delay is capped at one minute')
})

void t.test('sessions, locks and lock delays survive a restart', async t => {
  const directory = temporaryDirectory(t)
  const open = async (): Promise<{ catalog: Catalog; store: Store; clock: FakeClock }> => {
    const clock = new FakeClock()
    const store = await openLmdbStore({ directory, clock })
    return { catalog: await Catalog.open({ store, clock }), store, clock }
  }
  const before = await open()
  await prepare(before.catalog)
  for (const digit of ['a', 'b'])
    await create(before.catalog, { id: uuid(digit), lockDelay: seconds(5), ttl: digit === 'b' ? '10s' : '' })
  await before.catalog.execute(kvAcquire(entry('delayed'), uuid('a')))
  await before.catalog.execute(kvAcquire(entry('held'), uuid('b')))
  await before.catalog.execute(kvPut({ key: 'binary', flags: 0xffff_ffff_ffff_ffffn, value: Buffer.from([0, 255, 1]) }))
  await before.catalog.execute(destroySession(uuid('a')))
  const held = before.catalog.kv.get('held')
  const binary = before.catalog.kv.get('binary')
  const session = before.catalog.sessions.get(uuid('b'))
  before.catalog.close()
  await before.store.close()

  const after = await open()
  t.teardown(async () => {
    after.catalog.close()
    await after.store.close()
  })
  t.strictSame(after.catalog.kv.get('held'), held)
  t.strictSame(after.catalog.kv.get('binary'), binary)
  t.strictSame(after.catalog.sessions.get(uuid('b')), session)
  t.strictSame(after.catalog.locks.heldBy(uuid('b')), ['held'])
  t.equal((await after.catalog.execute(kvAcquire(entry('delayed'), uuid('b')))).result, false)
  await after.clock.advance(5000)
  await until('the lock-delay is over', () => !after.catalog.lockDelays.has('delayed'))
  t.equal((await after.catalog.execute(kvAcquire(entry('delayed'), uuid('b')))).result, true)
})

void t.test('a session expires after twice its TTL, counted from the last renewal', async t => {
  const clock = new FakeClock()
  const { catalog } = await openCatalog(t, { clock, store: openMemoryStore({ clock }) })
  await prepare(catalog)
  await create(catalog, { id: uuid('a'), ttl: '10s' })
  const reaper = startSessionReaper({ catalog, clock })
  t.teardown(() => {
    reaper.close()
  })
  await create(catalog, { id: uuid('b'), ttl: '20s' })
  await create(catalog, { id: uuid('c') })
  await create(catalog, { id: uuid('d'), ttl: '0s' })
  await catalog.execute(kvAcquire(entry('k'), uuid('a')))
  await clock.advance(15_000)
  t.match(await catalog.renewSession(uuid('a')), { id: uuid('a') })
  t.equal(await catalog.renewSession(uuid('9')), undefined)
  await clock.advance(19_999)
  t.ok(catalog.sessions.get(uuid('a')))
  await clock.advance(1)
  t.equal(catalog.sessions.get(uuid('a')), undefined)
  t.matchStrict(catalog.kv.get('k'), { session: '', lockIndex: 1 })
  t.ok(catalog.sessions.get(uuid('b')))
  await clock.advance(5000)
  t.strictSame(
    catalog.sessions.all().map(({ id }) => id),
    [uuid('c'), uuid('d')],
    'sessions without a TTL do not expire',
  )
  await clock.advance(1_000_000)
  t.equal(catalog.sessions.all().length, 2)
})

void t.test('a failed deletion of an expired session is logged and retried, and shutdown leaves no timer', async t => {
  const clock = new FakeClock()
  const store = openMemoryStore({ clock })
  const { catalog } = await openCatalog(t, { clock, store })
  await prepare(catalog)
  await create(catalog, { id: uuid('a'), ttl: '10s' })
  let failures = 2
  const log = new RecordingLog()
  const reaper = startSessionReaper({
    catalog: {
      watchSessions: listener => catalog.watchSessions(listener),
      execute: command =>
        failures-- > 0 ? Promise.reject(new MusterError('STORE_FULL', 'the disk is full')) : catalog.execute(command),
    },
    clock,
    log,
  })
  await clock.advance(21_000)
  t.ok(catalog.sessions.get(uuid('a')))
  t.equal(log.messages('warn').length, 2)
  t.match(log.lines[0]?.fields, { session: uuid('a'), error: 'the disk is full' })
  await clock.advance(1000)
  t.equal(catalog.sessions.get(uuid('a')), undefined)
  await create(catalog, { id: uuid('b'), ttl: '10s' })
  reaper.close()
  t.equal(clock.pending, 0)
  await create(catalog, { id: uuid('c'), ttl: '10s' })
  t.equal(clock.pending, 0)
})

void t.test('a session renewed just as its expiry is about to be written stays alive', async t => {
  const clock = new FakeClock()
  const { catalog } = await openCatalog(t, { clock, store: openMemoryStore({ clock }) })
  await prepare(catalog)
  await create(catalog, { id: uuid('a'), ttl: '10s' })
  let renewals = 1
  const reaper = startSessionReaper({
    catalog: {
      watchSessions: listener => catalog.watchSessions(listener),
      execute: async command => {
        if (renewals-- > 0) t.match(await catalog.renewSession(uuid('a')), { id: uuid('a') })
        return catalog.execute(command)
      },
    },
    clock,
  })
  t.teardown(() => {
    reaper.close()
  })
  await clock.advance(20_000)
  t.equal(renewals, 0, 'the expiry was due')
  await clock.advance(19_999)
  t.ok(catalog.sessions.get(uuid('a')), 'the renewal counts')
  await clock.advance(1)
  t.equal(catalog.sessions.get(uuid('a')), undefined, 'the session expires twice its TTL after the renewal')
})

void t.test('a session that holds a lock can write the key again or release it, and no other session can', async t => {
  const { catalog } = await openCatalog(t)
  await prepare(catalog)
  for (const digit of ['a', 'b']) await create(catalog, { id: uuid(digit), ttl: '24h' })
  const acquire = (digit: string, value: string) =>
    catalog.execute(kvAcquire({ ...entry('k'), value: Buffer.from(value) }, uuid(digit)))
  const { revision } = await acquire('a', 'first')
  t.strictSame(await acquire('a', 'first'), { result: true, revision }, 'the same value writes nothing')
  t.strictSame([(await acquire('a', 'second')).result, (await acquire('b', 'other')).result], [true, false])
  t.hasStrict(catalog.kv.get('k'), { value: Buffer.from('second'), session: uuid('a'), lockIndex: 1 })
  const release = async (digit: string) => (await catalog.execute(kvRelease(entry('k'), uuid(digit)))).result
  t.strictSame([await release('b'), await release('A'), await release('a')], [false, true, false])
})

void t.test('destroying a session leaves none of its records in the store, and a repeat changes nothing', async t => {
  const { catalog, store } = await openCatalog(t)
  await prepare(catalog)
  const keys = async () => (await store.load()).entries.map(({ key }) => key).sort()
  const before = await keys()
  await create(catalog, { id: uuid('a'), behavior: 'delete' })
  await catalog.execute(kvAcquire(entry('k'), uuid('a')))
  const destroy = async () => (await catalog.execute(destroySession(uuid('a')))).result
  t.strictSame([await destroy(), await destroy()], [true, false])
  t.strictSame(await keys(), before)
})

void t.test('a check of type session passes while the session that it names exists', async t => {
  const { catalog } = await openCatalog(t)
  const checks = [
    { id: 'mine', type: 'session', definition: { SessionName: 'job' } },
    { id: 'other', type: 'session', definition: { SessionName: 'other' } },
    { id: 'ttl', type: 'ttl', definition: { SessionName: 'job' } },
  ]
  await catalog.execute(register({ node: 'n1', address: '192.0.2.1', checks }))
  const passing = () => checks.map(({ id }) => id).filter(id => catalog.checks.get('n1', id)?.status === 'passing')
  await create(catalog, { id: uuid('a'), name: 'job', nodeChecks: ['mine'] })
  t.strictSame(passing(), ['mine'])
  await catalog.execute(destroySession(uuid('a')))
  t.strictSame(passing(), [])
})
