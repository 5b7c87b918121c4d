import { randomUUID } from 'node:crypto'
import t, { type Test } from 'tap'
import { Catalog, fireEvent, type EventData, type UserEvent } from '../../../src/catalog/index.js'
import { EventLog, catalogFeed, newEvent, serveEvents, serverFeed, type EventFeed } from '../../../src/cluster/index.js'
import { createRpcClient } from '../../../src/cluster/rpc/index.js'
import { acceptsEvent } from '../../../src/cluster/events/filters.js'
import { systemClock } from '../../../src/lib/async/clock.js'
import { pause } from '../../../src/lib/async/pause.js'
import { openMemoryStore, revision, type Store } from '../../../src/store/index.js'
import { FakeClock } from '../../support/fake-clock.js'
import { slowClock } from '../../support/scaled-clock.js'
import { RecordingLog } from '../../support/recording-log.js'
import { testRpcServer } from '../../support/rpc-server.js'
import { until } from '../../support/until.js'

const event = (name: string, more: Partial<EventData> = {}): EventData => ({
  id: randomUUID(),
  name,
  payload: '',
  nodeFilter: '',
  serviceFilter: '',
  tagFilter: '',
  ...more,
})

/** Collects the names of a feed's events in order. */
function collectNames(t: Test, feed: EventFeed): string[] {
  const names: string[] = []
  const subscription = feed.subscribe(({ name }) => {
    names.push(name)
  })
  t.teardown(() => {
    subscription.close()
  })
  return names
}

async function opened(t: Test, store: Store = openMemoryStore()): Promise<Catalog> {
  const catalog = await Catalog.open({ store, clock: systemClock })
  t.teardown(async () => {
    catalog.close()
    await store.close()
  })
  return catalog
}

void t.test("an invalid user event is rejected with Consul's error message", t => {
  const request = { name: 'n', payload: Buffer.from('p'), nodeFilter: '', serviceFilter: '', tagFilter: '' }
  t.match(newEvent(request), { name: 'n', payload: 'cA==', id: /^[0-9a-f-]{36}$/ })
  t.ok(newEvent({ ...request, payload: Buffer.alloc(511) }))
  for (const [more, message] of [
    [{ name: '' }, 'Missing name'],
    [{ tagFilter: 'x' }, 'Cannot provide tag filter without service filter'],
    [{ nodeFilter: '((' }, /^Invalid node filter: /],
    [{ serviceFilter: '[' }, /^Invalid service filter: /],
    [{ serviceFilter: 'a', tagFilter: '*' }, /^Invalid tag filter: /],
    [{ payload: Buffer.alloc(512) }, /exceeds configured limit of 512 bytes before encoding$/],
    [{ payload: Buffer.alloc(500), nodeFilter: 'x'.repeat(12) }, /512 bytes/],
  ] as const)
    t.throws(() => newEvent({ ...request, ...more }), {
      code: 'EVENT_INVALID',
      status: message === 'Missing name' ? 400 : 500,
      message,
    })
  t.end()
})

void t.test('an agent accepts a user event only if its node, service and tag filters match', t => {
  const services = [
    { id: 'web-1', tags: ['blue', 'v2'] },
    { id: 'db', tags: [] },
  ]
  const cases: readonly [Partial<EventData>, boolean][] = [
    [{}, true],
    [{ nodeFilter: 'n[0-9]' }, true],
    [{ nodeFilter: '^1' }, false],
    [{ nodeFilter: 'N1' }, false],
    [{ serviceFilter: 'web' }, true],
    [{ serviceFilter: '^eb' }, false],
    [{ serviceFilter: 'web', tagFilter: 'bl.e' }, true],
    [{ serviceFilter: 'db', tagFilter: 'blue' }, false],
    [{ serviceFilter: '.', tagFilter: '^v2$' }, true],
    [{ nodeFilter: 'other', serviceFilter: 'web' }, false],
    [{ nodeFilter: '((' }, false],
    [{ serviceFilter: '(a*)*$', tagFilter: '(x+x+)+y' }, false],
  ]
  for (const [more, expected] of cases)
    t.equal(acceptsEvent(event('e', more), 'n1', services), expected, JSON.stringify(more))
  t.equal(acceptsEvent(event('e', { serviceFilter: 'web' }), 'n1', []), false)
  const many = Array.from({ length: 50_000 }, (_, i) => ({ id: `service${i}`, tags: ['x'.repeat(200)] }))
  t.equal(
    acceptsEvent(event('e', { serviceFilter: '.', tagFilter: '(x|xx|xxx)*(x|xx|xxx)*(x|xx|xxx)*y' }), 'n1', many),
    false,
    'a filter that is too expensive matches nothing',
  )
  t.end()
})

void t.test('a server delivers new user events in order, and its catalog drops the oldest ones', async t => {
  const catalog = await opened(t)
  await catalog.execute(fireEvent(event('before')))
  const names = collectNames(t, catalogFeed(catalog, systemClock))
  for (let i = 0; i < 20; i++) await catalog.execute(fireEvent(event(`e${i}`)))
  await until('all events are delivered', () => names.length === 20)
  t.strictSame(
    names,
    Array.from({ length: 20 }, (_, i) => `e${i}`),
  )
  t.strictSame(
    catalog.events.since(catalog.events.all()[18]?.created ?? catalog.revision).map(({ name }) => name),
    ['e18', 'e19'],
  )
  t.strictSame(catalog.events.since(catalog.revision), [])
  for (let round = 0; round < 30; round++) {
    await Promise.all(Array.from({ length: 100 }, (_, i) => catalog.execute(fireEvent(event(`f${round}-${i}`)))))
  }
  await catalog.execute(fireEvent(event('last')))
  t.ok(
    catalog.events.all().length >= 1024 && catalog.events.all().length <= 2048 + 100,
    `${catalog.events.all().length} events are retained by the catalog`,
  )
  t.equal(catalog.events.all().at(-1)?.name, 'last')
  await until('no event is missed', () => names.length === 3021)
})

void t.test('a client agent receives each event once, including those fired while no server was reachable', async t => {
  const store = openMemoryStore()
  const catalog = await opened(t, store)
  const lost: string[] = []
  const waits = t.capture(catalog, 'wait', catalog.wait.bind(catalog))
  // It is not enough that the agent has sent its poll, which may still be in flight.
  const waitsAtServer = () => until('the poll is waiting', () => waits.calls.at(-1)?.args[1] === catalog.revision)
  const start = async (port = 0) => {
    const server = testRpcServer({
      lan: { bind: '127.0.0.1', port, allowed: [] },
      wan: { bind: '127.0.0.1', port: -1, allowed: [] },
    })
    serveEvents(server, catalog, slowClock, node => {
      lost.push(node)
    })
    await server.start()
    t.teardown(() => server.close())
    return server
  }
  const first = await start()
  const { lan: port } = first.ports
  const client = createRpcClient({ clock: slowClock })
  t.teardown(() => {
    client.close()
  })
  await catalog.execute(fireEvent(event('before')))
  const names = collectNames(
    t,
    serverFeed({
      node: 'n1',
      call: (method, body, options) => client.call(`127.0.0.1:${port}`, method, body, options),
      backOff: (_failures, signal) => pause(systemClock, 100, signal),
      clock: systemClock,
      log: new RecordingLog(),
    }),
  )
  await waitsAtServer()
  await catalog.execute(fireEvent(event('one')))
  await until('the first event is delivered', () => names.length === 1)
  await first.close()
  await catalog.execute(fireEvent(event('two')))
  await catalog.execute(fireEvent(event('three')))
  await start(port)
  await until('the missed events are delivered', () => names.length === 3)
  t.strictSame(names, ['one', 'two', 'three'])
  await waitsAtServer()
  const before = lost.length
  client.close()
  await until('the server notices that the agent has disconnected', () => lost.length > before)
  t.equal(lost.at(-1), 'n1')
})

void t.test('a client agent backs off between failed polls for user events', async t => {
  const clock = new FakeClock()
  let polls = 0
  const call = (): Promise<unknown> => Promise.reject(new Error(`poll ${++polls} failed`))
  const backOff = (failures: number) => pause(clock, 1000 * 2 ** failures)
  collectNames(t, serverFeed({ node: 'n1', call, backOff, clock, log: new RecordingLog() }))
  await clock.advance(60_000)
  t.equal(polls, 4)
})

void t.test('a client agent neither repeats nor loses user events when it switches to a lagging server', async t => {
  const at = (id: string, created: number): UserEvent => ({
    ...event(id),
    id,
    created: revision(created),
    modified: revision(created),
  })
  const responses: unknown[] = [
    { revision: 100, events: [] },
    { revision: 105, events: [at('a', 101), at('b', 105)] },
    // The next server lags, and reports its own revision.
    { revision: 90, events: [] },
    { revision: 106, events: [at('a', 101), at('b', 105), at('c', 106)] },
    'nonsense',
    { revision: 107, events: [{ id: 1 }, null, at('d', 107)] },
  ]
  const requestedRevisions: unknown[] = []
  const hurried = { ...systemClock, after: (delay: number, run: () => void) => systemClock.after(delay / 100, run) }
  const names = collectNames(
    t,
    serverFeed({
      node: 'n1',
      call: (_method, body, { signal } = {}) => {
        requestedRevisions.push((body as { since?: number }).since)
        return responses.length > 0
          ? Promise.resolve(responses.shift())
          : new Promise((_resolve, reject) => {
              signal?.addEventListener('abort', () => {
                reject(new Error('aborted'))
              })
            })
      },
      backOff: () => Promise.resolve(),
      clock: hurried,
      log: new RecordingLog(),
    }),
  )
  await until('all responses are consumed', () => requestedRevisions.length === 7)
  t.strictSame(names, ['a', 'b', 'c', 'd'])
  t.strictSame(requestedRevisions, [undefined, 100, 105, 90, 106, 106, 107])
})

void t.test(
  'an agent retains the newest 256 user events, and derives the index of the event list from the last event',
  async t => {
    let fire: (event: UserEvent) => void = () => undefined
    const clock = new FakeClock()
    const internal: string[] = []
    const log = new EventLog({
      feed: {
        subscribe: on => {
          fire = on
          return { close: () => undefined }
        },
      },
      node: () => 'n1',
      services: () => [],
      clock,
      internal: ({ name }) => {
        internal.push(name)
      },
    })
    const stored = (data: EventData): UserEvent => ({ ...data, created: revision(5), modified: revision(5) })
    t.equal(EventLog.index(log.list('')), 1n)
    fire(stored(event('a', { id: '00000000-0000-0003-0000-000000000001' })))
    t.equal(EventLog.index(log.list('')), 2n)
    fire(stored(event('b', { id: 'ffffffff-ffff-ffff-0000-000000000000' })))
    t.equal(EventLog.index(log.list('')), 2n ** 64n - 1n)
    t.equal(EventLog.index(log.list('a')), 2n, 'filtered by name')
    fire(stored(event('c', { nodeFilter: 'other' })))
    fire(stored(event('_internal')))
    fire(stored(event('_internal', { nodeFilter: 'other' })))
    t.strictSame(internal, ['_internal'])
    t.strictSame(log.list('_internal'), [])
    t.strictSame(
      log.list('').map(({ name }) => name),
      ['a', 'b'],
    )
    const { signal } = new AbortController()
    const waiting = log.wait('a', 2n, 60_000, signal)
    fire(stored(event('b')))
    fire(stored(event('a')))
    t.equal((await waiting).length, 2, 'events with other names do not end the wait')
    t.equal((await log.wait('a', 7n, 60_000, signal)).length, 2, 'a different index returns at once')
    const inVain = log.wait('none', 1n, 60_000, signal)
    await clock.advance(60_000)
    t.equal((await inVain).length, 0, 'after the wait')
    t.equal((await log.wait('none', 1n, 60_000, AbortSignal.abort())).length, 0)
    for (let i = 0; i < 300; i++) fire(stored(event(`e${i}`)))
    t.strictSame([log.list('').length, log.list('')[0]?.name, log.list('').at(-1)?.name], [256, 'e44', 'e299'])
  },
)
