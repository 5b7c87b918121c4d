import t from 'tap'
import {
  Catalog,
  createSession,
  initializeClusterId,
  initializeClusterKey,
  kvPut,
  memberAlive,
  register,
} from '../../src/catalog/index.js'
import { encodeNode, decodeNode } from '../../src/catalog/entry-codec.js'
import { nodeKey } from '../../src/catalog/keys.js'
import { forMembers, isSaved, restoreSteps } from '../../src/catalog/saved-state.js'
import { runAtOnce } from '../../src/lib/async/in-slices.js'
import { systemClock } from '../../src/lib/async/clock.js'
import { milliseconds, seconds } from '../../src/lib/time/duration.js'
import { openMemoryStore, revision, type StoreEntry } from '../../src/store/index.js'
import fc from '../support/fast-check.js'
import { agentInfo, uuid } from '../cluster/membership/samples.js'
import { openCatalog, kvData } from './samples.js'

const stepsOf = (...args: Parameters<typeof restoreSteps>) => runAtOnce(restoreSteps(...args))

const tables = ['node', 'service', 'kv', 'session', 'alive', 'member', 'lock-delay']
const entries = fc
  .uniqueArray(
    fc.record({ table: fc.constantFrom(...tables), name: fc.nat(30), value: fc.uint8Array({ maxLength: 4 }) }),
    { selector: ({ table, name }) => `${table}/${name}` },
  )
  .map(list =>
    list.map(({ table, name, value }): StoreEntry => ({
      key: `${table}/${name}`,
      value,
      created: revision(2),
      modified: revision(3),
    })),
  )

void t.test('a snapshot restore makes the tables it covers equal to the snapshot, and changes no others', t => {
  fc.assert(
    fc.property(entries, entries, (present, saved) => {
      const state = new Map(present.map(({ key, value }) => [key, value]))
      const untouched = present.filter(({ key }) => !isSaved(key))
      for (const { when, then } of stepsOf(present, saved)) {
        t.equal(when.length, 0)
        for (const write of then) {
          if (write.kind === 'put') {
            if (Buffer.compare(write.value, state.get(write.key) ?? Buffer.from('none')) === 0)
              t.fail(`${write.key} is written though it is equal`)
            state.set(write.key, write.value)
          } else if (write.kind === 'delete') state.delete(write.key)
        }
      }
      const wanted = [...untouched, ...saved.filter(({ key }) => isSaved(key))]
        .map(({ key, value }) => `${key}=${Buffer.from(value).toString('hex')}`)
        .sort()
      t.strictSame([...state].map(([key, value]) => `${key}=${Buffer.from(value).toString('hex')}`).sort(), wanted)
    }),
    { numRuns: 100 },
  )
  t.end()
})

void t.test('a snapshot restore writes entries in dependency order and deletes them in reverse order', t => {
  const entry = (key: string): StoreEntry => ({
    key,
    value: Buffer.from('x'),
    created: revision(2),
    modified: revision(2),
  })
  const some = ['session/s', 'check/n/c', 'service/n/s', 'node/n'].map(entry)
  const keys = (present: readonly StoreEntry[], saved: readonly StoreEntry[]): readonly string[] =>
    stepsOf(present, saved).flatMap(({ then }) => then.map(write => (write.kind === 'delete-range' ? '' : write.key)))
  t.strictSame(keys([], some), ['node/n', 'service/n/s', 'check/n/c', 'session/s'])
  t.strictSame(keys(some, []), ['session/s', 'check/n/c', 'service/n/s', 'node/n'])
  t.strictSame(
    keys(['acl-token/old', 'kv/old'].map(entry), ['acl-token/new', 'kv/new'].map(entry)),
    ['kv/old', 'kv/new', 'acl-token/new', 'acl-token/old'],
    'there is a token at any time',
  )
  t.end()
})

void t.test('a snapshot restore is batched by size and count, and an oversized entry gets its own batch', t => {
  const large = (i: number, bytes: number): StoreEntry => ({
    key: `kv/${i}`,
    value: Buffer.alloc(bytes, 1),
    created: revision(2),
    modified: revision(2),
  })
  t.strictSame(
    stepsOf([], [large(1, 600_000), large(2, 600_000), large(3, 3_000_000), large(4, 10)]).map(
      ({ then }) => then.length,
    ),
    [1, 1, 1, 1],
  )
  t.strictSame(
    stepsOf(
      [],
      Array.from({ length: 230 }, (_, i) => large(i, 1)),
    ).map(({ then }) => then.length),
    [100, 100, 30],
  )
  t.end()
})

void t.test('a snapshot restore gives a node the ID of the member of that name; no other node retains it', t => {
  const nodes = { n1: 'a', N2: 'b', old: 'c', ext: '', other: 'd' }
  const saved = Object.entries(nodes).map(([node, id]) => ({
    key: nodeKey(node),
    value: encodeNode({ node, id, address: '192.0.2.1', taggedAddresses: null, meta: null }),
  }))
  const members: Readonly<Record<string, string>> = { n1: 'x', n2: 'C', other: 'D' }
  const rest = [
    { key: 'kv/a', value: Buffer.from('x') },
    { key: 'node/odd', value: Buffer.from('{') },
  ]
  const adopted = forMembers([...saved, ...rest], node => members[node.toLowerCase()])
  const ids = adopted
    .slice(0, saved.length)
    .map(entry => decodeNode({ ...entry, created: revision(1), modified: revision(1) }))
    .map(({ node, id }) => [node, id])
  t.strictSame(Object.fromEntries(ids), { n1: 'x', N2: 'C', old: '', ext: '', other: 'd' })
  t.strictSame(adopted.slice(saved.length), rest)
  t.equal(adopted.at(4), saved[4], 'a node with the right ID is not re-encoded')
  t.end()
})

void t.test('a snapshot can be restored into the same catalog and into an empty one', async t => {
  const open = async (): Promise<Catalog> => {
    const catalog = await Catalog.open({ store: openMemoryStore(), clock: systemClock })
    t.teardown(() => {
      catalog.close()
    })
    return catalog
  }
  const catalog = await open()
  await catalog.execute(kvPut({ key: 'a', value: Buffer.from('before'), flags: 0n }))
  await catalog.execute(register({ node: 'ext', address: '192.0.2.1' }))
  const { result: session } = await catalog.execute(
    createSession(
      {
        id: '0e2dd7a6-e32e-4cf1-a7ee-0d1a2c3d4e5f',
        name: 'kept',
        node: 'ext',
        lockDelay: milliseconds(0),
        behavior: 'release',
        ttl: '',
        nodeChecks: [],
        serviceChecks: [],
        checks: [],
      },
      seconds(10),
    ),
  )
  t.ok(session)
  await catalog.execute(initializeClusterId('5b1f6a52-0c0e-4c55-9d0a-3f7f6c1d2e4b'))
  const saved = await catalog.save()
  const shown = (of: Catalog): unknown => [
    [...of.kv.below('')].map(({ key, value }) => [key, value.toString()]),
    of.nodes.all().map(({ node }) => node),
    of.sessions.all().map(({ name }) => name),
  ]
  const before = shown(catalog)
  await catalog.execute(kvPut({ key: 'a', value: Buffer.from('after'), flags: 0n }))
  await catalog.execute(kvPut({ key: 'b', value: Buffer.from('new'), flags: 0n }))
  t.not(JSON.stringify(shown(catalog)), JSON.stringify(before))
  const at = catalog.revision
  await catalog.restore(saved.entries)
  const { entries: restored, revision: restoredAt } = await catalog.save()
  t.ok(restoredAt > at)
  t.strictSame(shown(catalog), before)
  await catalog.restore(saved.entries)
  t.strictSame(await catalog.save().then(({ entries }) => entries), restored, 'a second restore changes no entry')
  const other = await open()
  await other.restore(saved.entries)
  t.strictSame(shown(other), before)
})

for (const [name, members, savedId, expected] of [
  ['a server without other members adopts the cluster ID of a snapshot', 1, uuid('b'), uuid('b')],
  ['a server with another member retains its cluster ID in a restore', 2, uuid('b'), uuid('a')],
  ['a snapshot without a cluster ID leaves the present one', 1, undefined, uuid('a')],
  ['a snapshot with an invalid cluster ID leaves the present one', 1, 'x\r\ny', uuid('a')],
] as const) {
  void t.test(name, async t => {
    const open = async (id: string | undefined): Promise<Catalog> => {
      const catalog = await Catalog.open({ store: openMemoryStore(), clock: systemClock })
      t.teardown(() => {
        catalog.close()
      })
      if (id !== undefined) await catalog.execute(initializeClusterId(id))
      return catalog
    }
    const source = await open(savedId)
    const target = await open(uuid('a'))
    for (let i = 1; i <= members; i++)
      await target.execute(memberAlive({ info: agentInfo(`n${i}`, String(i)), tags: {} }))
    await target.restore((await source.save()).entries)
    t.equal(target.clusterId.get(), expected)
  })
}

void t.test('a snapshot does not contain the cluster key', async t => {
  const { catalog } = await openCatalog(t)
  await catalog.execute(initializeClusterKey('the-cluster-key'))
  await catalog.execute(kvPut(kvData('a', 'the-value')))
  const saved = Buffer.concat((await catalog.save()).entries.map(({ value }) => value))
  t.strictSame([saved.includes('the-value'), saved.includes('the-cluster-key')], [true, false])
})
