import t, { type Test } from 'tap'
import { Authorizer, unrestrictedCaller, readRules } from '../../../src/policy/index.js'
import { Catalog, register, type CoordinateUpdate } from '../../../src/catalog/index.js'
import { Coordinates, coordinateUpdateMethod, createCoordinateBatch, type Member } from '../../../src/cluster/index.js'
import {
  createRpcClient,
  type RpcRequirements,
  type RpcHandler,
  type RpcServer,
} from '../../../src/cluster/rpc/index.js'
import { Neighbors } from '../../../src/cluster/coordinates/neighbors.js'
import { exceedsNoise } from '../../../src/cluster/coordinates/coordinates.js'
import type { Caller } from '../../../src/model/acl/access.js'
import { systemClock } from '../../../src/lib/async/clock.js'
import { LightSignal } from '../../../src/lib/async/light-signal.js'
import { startCoordinate } from '../../../src/model/catalog/coordinate.js'
import { openMemoryStore } from '../../../src/store/index.js'
import { FakeClock } from '../../support/fake-clock.js'
import { scaledClock, slowClock } from '../../support/scaled-clock.js'
import { RecordingLog } from '../../support/recording-log.js'
import { testRpcServer } from '../../support/rpc-server.js'
import { newRandom } from '../../support/seeded.js'
import { until } from '../../support/until.js'

interface TestAgent {
  readonly name: string
  readonly server: RpcServer
  readonly coordinates: Coordinates
  readonly sent: CoordinateUpdate[]
}

/** Agents with cluster ports on loopback that measure each other, on an accelerated clock. */
async function agents(t: Test, names: readonly string[], off: readonly string[] = []): Promise<TestAgent[]> {
  const all: TestAgent[] = []
  const members = (): readonly Member[] =>
    all.map(({ name, server }) => ({
      name,
      id: `id-${name}`,
      address: '127.0.0.1',
      port: server.ports.lan,
      status: 'alive',
      tags: {},
    }))
  for (const name of names) {
    const log = new RecordingLog()
    const server = testRpcServer({
      log,
    })
    const client = createRpcClient({ clock: slowClock })
    const sent: CoordinateUpdate[] = []
    const coordinates = new Coordinates({
      enabled: !off.includes(name),
      id: `id-${name}`,
      node: name,
      members,
      datacenterSize: () => members().length,
      server,
      client,
      send: update => {
        sent.push(update)
        return Promise.resolve()
      },
      clock: scaledClock(50),
      random: newRandom(),
      log,
    })
    await server.start()
    t.teardown(async () => {
      coordinates.close()
      client.close()
      await server.close()
    })
    all.push({ name, server, coordinates, sent })
  }
  for (const { coordinates } of all) coordinates.start()
  return all
}

void t.test('agents measure round-trip times to each other and report their network coordinates', async t => {
  const all = await agents(t, ['a', 'b', 'c', 'd'], ['d'])
  const [a, , , d] = all
  for (const { name, coordinates } of all.slice(0, 3))
    await until(`the error estimate of ${name} is below 1`, () => (coordinates.local?.error ?? 2) < 1)
  await until('agent a has reported its coordinate', () => a !== undefined && a.sent.length > 0)
  t.match(a?.sent[0], { node: 'a', coordinate: { vec: { length: 8 } } })
  t.equal(d?.coordinates.local, undefined, 'an agent with coordinates disabled has none')
  t.strictSame(d?.sent, [])
})

void t.test('an agent without peers reports the initial network coordinate', async t => {
  const [alone] = await agents(t, ['a'])
  await until('the agent has reported its coordinate', () => alone?.sent.length === 1)
  t.strictSame(alone?.sent, [{ node: 'a', coordinate: startCoordinate }])
})

void t.test('an agent that cannot reach its peers slows down to the usual interval', async t => {
  const clock = new FakeClock()
  const log = new RecordingLog()
  const peer: Member = { name: 'b', id: 'id-b', address: '127.0.0.1', port: 1, status: 'alive', tags: {} }
  let pings = 0
  const coordinates = new Coordinates({
    enabled: true,
    id: 'id-a',
    node: 'a',
    members: () => [peer],
    datacenterSize: () => 2,
    server: testRpcServer({ log }),
    send: () => Promise.resolve(),
    clock,
    random: () => 0.5,
    log,
    client: {
      ...createRpcClient({ clock }),
      call: () => Promise.reject(new Error(`ping ${++pings} failed`)),
    },
  })
  coordinates.start()
  await clock.advance(130_000)
  coordinates.close()
  t.equal(pings, 30 + 100 / 5)
})

void t.test(
  'a server writes network coordinate updates in batches, and drops updates above the batch limit',
  async t => {
    const clock = new FakeClock()
    const catalog = await Catalog.open({ store: openMemoryStore(), clock: systemClock })
    const log = new RecordingLog()
    const handlers = new Map<string, RpcHandler>()
    const batch = createCoordinateBatch({
      catalog,
      clock,
      log,
      server: {
        handle: (name: string, _terms: RpcRequirements, handler: RpcHandler) => {
          handlers.set(name, handler)
        },
      } as unknown as RpcServer,
    })
    t.teardown(() => {
      batch.close()
      catalog.close()
    })
    let who: Caller = unrestrictedCaller
    const report = (body: unknown): Promise<unknown> | undefined =>
      handlers.get(coordinateUpdateMethod.name)?.(body, {
        address: '127.0.0.1',
        aborted: new LightSignal(),
        authorize: () => who,
        isServer: () => false,
        isClient: false,
      })
    for (const node of ['a', 'b']) await catalog.execute(register({ node, address: '192.0.2.1' }))
    const at = (x: number) => ({ ...startCoordinate, vec: startCoordinate.vec.map((one, i) => (i === 0 ? x : one)) })
    for (const x of [1, 2, 3]) await report({ node: 'a', coordinate: at(x) })
    const holderOf = (rules: string): Caller => ({
      secret: 'x',
      token: { accessor: 'y' },
      authorizer: new Authorizer([{ policy: 'p', rules: readRules(rules, 'current') }], 'deny'),
      unrestricted: false,
    })
    who = holderOf('node "B" { policy = "write" }')
    await t.rejects(Promise.resolve(report({ node: 'B', coordinate: at(1) })), { code: 'ACL_DENIED' }, 'B is node b')
    who = holderOf('node "b" { policy = "write" }')
    await report({ node: 'B', coordinate: at(1) })
    who = unrestrictedCaller
    await clock.advance(4900)
    t.strictSame(catalog.coordinates.all(), [], 'the write is delayed')
    const before = catalog.revision
    await clock.advance(200)
    await until('the batch is written', () => catalog.coordinates.all().length === 2)
    t.equal(catalog.revision, before + 1, 'in one write')
    t.equal(catalog.coordinates.get('a')?.coordinate.vec[0], 3, 'the newest update wins')

    for (let i = 0; i < 1000; i++) batch.add({ node: `n${i}`, coordinate: at(1) })
    batch.add({ node: 'n3', coordinate: at(2) })
    await clock.advance(5100)
    t.match(
      log.lines.find(({ level }) => level === 'warn'),
      { message: 'too many coordinate updates; dropped some', fields: { dropped: 360 } },
    )
    for (const body of [
      undefined,
      {},
      { node: '', coordinate: at(1) },
      { node: 'x'.repeat(300), coordinate: at(1) },
      { node: 'a', coordinate: { ...at(1), vec: [1] } },
      { node: 'a', coordinate: { ...at(1), height: null } },
    ]) {
      await t.rejects(Promise.resolve(report(body)), { code: 'COORDINATE_INVALID' })
    }
  },
)

void t.test(
  'an agent measures round-trip times to a few neighbors repeatedly, and rotates through all members over time',
  t => {
    const lost: string[] = []
    const candidates = Array.from({ length: 30 }, (_, i) => ({ id: `m${i}` }))
    const neighbours = new Neighbors({
      maxNeighbors: 4,
      roundsPerRotation: 10,
      random: newRandom(),
      onRemoved: id => {
        lost.push(id)
      },
    })
    const first = Array.from({ length: 9 }, () => neighbours.next(candidates)?.id)
    t.equal(new Set(first).size, 4)
    const seen = new Set(Array.from({ length: 3000 }, () => neighbours.next(candidates)?.id))
    t.equal(seen.size, 30)
    t.ok(lost.length > 200)
    t.equal(neighbours.next([{ id: 'm99' }])?.id, 'm99', 'departed members are dropped')
    t.equal(neighbours.next([]), undefined)
    t.end()
  },
)

void t.test('a network coordinate is reported again only if it changed by more than measurement noise', t => {
  const at = (x: number, more = {}) => ({
    ...startCoordinate,
    vec: startCoordinate.vec.map((one, i) => (i === 0 ? x : one)),
    ...more,
  })
  const cases: readonly [string, ReturnType<typeof at>, ReturnType<typeof at>, boolean][] = [
    ['no change', at(0.1), at(0.1), false],
    ['a change of 1 %', at(0.1), at(0.101), false],
    ['a change of 10 %', at(0.1), at(0.11), true],
    ['20 µs', at(0), at(20e-6), false],
    ['height', at(0), at(0, { height: 1e-3 }), true],
    ['adjustment', at(0), at(0, { adjustment: -1e-3 }), true],
    ['lower error', at(0), at(0, { error: 1 }), true],
  ]
  for (const [name, before, now, expected] of cases) t.equal(exceedsNoise(before, now), expected, name)
  t.end()
})
