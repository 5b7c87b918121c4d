import t from 'tap'
import { kvCas } from '../../src/catalog/commands/kv/kv.js'
import { systemClock } from '../../src/lib/async/clock.js'
import { Catalog, deregister, nodeKey, register, removeNode, serviceKey } from '../../src/catalog/index.js'
import type { CatalogCommand } from '../../src/catalog/index.js'
import { openMemoryStore } from '../../src/store/index.js'
import type { ChangeBatch, Store } from '../../src/store/index.js'
import { FakeClock } from '../support/fake-clock.js'
import { contents, openCatalog } from './samples.js'

const node = { node: 'n1', address: '192.0.2.1' }

/**
 * Increments a counter in a node's meta if the node is unchanged, so each such write depends on the previous one.
 */
const countUp: CatalogCommand<number> = state => {
  const existing = state.nodes.find('n1')
  const key = nodeKey('n1')
  const count = Number(existing?.meta?.count ?? 0) + 1
  const value = Buffer.from(JSON.stringify({ ...node, meta: { count: String(count) } }))
  return {
    when: [existing === undefined ? { test: 'absent', key } : { test: 'unmodified', key, modified: existing.modified }],
    then: [{ kind: 'put', key, value }],
    result: count,
  }
}

/** A store whose watch can hold back its batches, like a lagging server. */
function lagging(store: Store): Store & { hold(): void; release(): void } {
  let held: (() => void)[] | undefined
  return {
    load: () => store.load(),
    commit: transaction => store.commit(transaction),
    barrier: () => store.barrier(),
    lease: ttl => store.lease(ttl),
    resumeLease: (id, ttl) => store.resumeLease(id, ttl),
    status: () => store.status(),
    close: () => store.close(),
    watch: (after, on) =>
      store.watch(after, (batch: ChangeBatch) => {
        if (held === undefined) on(batch)
        else
          held.push(() => {
            on(batch)
          })
      }),
    hold: () => {
      held ??= []
    },
    release: () => {
      const batches = held ?? []
      held = undefined
      for (const deliver of batches) deliver()
    },
  }
}

void t.test('300 catalog writes in one tick that each depend on the previous all succeed, in order', async t => {
  const { catalog } = await openCatalog(t)
  const counts = await Promise.all(Array.from({ length: 300 }, () => catalog.execute(countUp)))
  t.strictSame(
    counts.map(({ result }) => result),
    Array.from({ length: 300 }, (_, i) => i + 1),
  )
  t.equal(catalog.nodes.find('n1')?.meta?.count, '300')
  t.equal(catalog.revision, 301)
})

void t.test('two servers that concurrently update the same catalog entry lose no update', async t => {
  const { catalog, store } = await openCatalog(t)
  const other = await Catalog.open({ store, clock: systemClock })
  t.teardown(() => {
    other.close()
  })
  for (let round = 0; round < 30; round++) await Promise.all([catalog.execute(countUp), other.execute(countUp)])
  t.equal(catalog.nodes.find('n1')?.meta?.count, '60')
  t.strictSame(contents(other), contents(catalog))
})

void t.test('concurrent registrations on a new node all succeed and write the node once', async t => {
  const { catalog } = await openCatalog(t)
  await Promise.all(
    Array.from({ length: 50 }, (_, i) =>
      catalog.execute(register({ ...node, service: { name: `s${i}` }, checks: [{ id: `c${i}`, serviceId: `s${i}` }] })),
    ),
  )
  t.equal(catalog.services.ofNode('n1').length, 50)
  t.equal(catalog.nodes.find('n1')?.created, catalog.nodes.find('n1')?.modified, 'the node was written once')
})

void t.test('a concurrent node removal and registration leave no orphaned services or checks', async t => {
  for (const order of ['register first', 'remove first']) {
    const { catalog } = await openCatalog(t)
    await catalog.execute(register(node))
    const add = () =>
      catalog.execute(
        register({
          node: 'n1',
          skipNodeUpdate: true,
          service: { name: 'web' },
          checks: [{ id: 'c', serviceId: 'web' }],
        }),
      )
    const remove = () => catalog.execute(removeNode('n1'))
    await Promise.all(order === 'register first' ? [add(), remove()] : [remove(), add()])
    const left = {
      services: catalog.services.ofNode('n1').length,
      checks: catalog.checks.inState('any').length,
      nodes: [...catalog.nodes.all()].length,
    }
    t.strictSame(
      left,
      order === 'register first' ? { services: 0, checks: 0, nodes: 0 } : { services: 1, checks: 1, nodes: 1 },
      order,
    )
  }
})

void t.test('orphaned services of a deleted node do not reappear when the node is registered again', async t => {
  const { catalog, store } = await openCatalog(t)
  await catalog.execute(register({ ...node, service: { name: 'web' } }))
  await store.commit({ when: [], then: [{ kind: 'delete', key: nodeKey('n1') }] })
  t.strictSame(catalog.health.instances('web'), [], 'no instance without its node')
  await catalog.execute(register(node))
  t.strictSame(catalog.services.ofNode('n1'), [])
  await store.commit({
    when: [],
    then: [
      { kind: 'put', key: serviceKey('n1', 'stray'), value: Buffer.from('{"node":"n1","id":"stray","name":"stray"}') },
      { kind: 'delete', key: nodeKey('n1') },
    ],
  })
  await catalog.execute(deregister({ node: 'n1' }))
  t.strictSame(catalog.services.ofNode('n1'), [])
})

void t.test('a catalog write whose precondition never holds fails with CATALOG_CONFLICT after 10 attempts', async t => {
  const { catalog } = await openCatalog(t)
  let plans = 0
  await t.rejects(
    catalog.execute(() => {
      plans++
      return {
        when: [{ test: 'present', key: 'node/absent' }],
        then: [{ kind: 'delete', key: 'node/other' }],
        result: 0,
      }
    }),
    { code: 'CATALOG_CONFLICT' },
  )
  t.equal(plans, 10)
})

void t.test('a store error fails only one catalog write, and the write queued behind it succeeds', async t => {
  const store = openMemoryStore()
  let failures = 1
  const { catalog } = await openCatalog(t, {
    store: {
      ...lagging(store),
      commit: transaction => (failures-- > 0 ? Promise.reject(new Error('disk')) : store.commit(transaction)),
    },
  })
  const [first, second] = await Promise.allSettled([catalog.execute(countUp), catalog.execute(countUp)])
  t.match(first, { status: 'rejected', reason: { message: 'disk' } })
  t.match(second, { status: 'fulfilled', value: { result: 1 } })
})

void t.test('a catalog that lags behind the store catches up before it responds', async t => {
  const setUp = async (clock = new FakeClock()) => {
    const store = openMemoryStore()
    const { catalog: ahead } = await openCatalog(t, { store })
    const slow = lagging(store)
    const behind = await Catalog.open({ store: slow, clock })
    t.teardown(() => {
      behind.close()
    })
    slow.hold()
    await ahead.execute(register({ ...node, service: { name: 'web' } }))
    return { ahead, behind, slow, clock }
  }
  const settled = async (promise: Promise<unknown>): Promise<boolean> => {
    let done = false
    const mark = (): void => {
      done = true
    }
    promise.then(mark, mark)
    await new Promise(resolve => {
      setImmediate(resolve)
    })
    return done
  }

  await t.test('a lagging catalog does not reject a write that is valid in the current state', async t => {
    const { behind, slow } = await setUp()
    const check = behind.execute(
      register({ node: 'n1', skipNodeUpdate: true, checks: [{ id: 'c', serviceId: 'web' }] }),
    )
    t.equal(await settled(check), false)
    slow.release()
    t.equal((await check).result.writes, 1)
    t.equal(behind.checks.get('n1', 'c')?.serviceName, 'web')
  })

  await t.test('a lagging catalog does not skip a repeated registration if another server deregistered it', async t => {
    const { ahead, behind, slow } = await setUp()
    slow.release()
    slow.hold()
    await ahead.execute(deregister({ node: 'n1' }))
    const again = behind.execute(register({ ...node, service: { name: 'web' } }))
    t.equal(await settled(again), false, 'the write waits, although the stale state has the service')
    slow.release()
    t.equal((await again).result.writes, 2)
    t.equal(ahead.health.instances('web').length, 1)
  })

  await t.test('a read barrier resolves once a lagging catalog has caught up with the store', async t => {
    const { behind, slow } = await setUp()
    const barrier = behind.barrier()
    t.equal(await settled(barrier), false)
    slow.release()
    await barrier
    t.equal(behind.health.instances('web').length, 1)
  })

  await t.test('a read barrier fails with CATALOG_BEHIND if the catalog has not caught up in 15 s', async t => {
    const { behind, clock } = await setUp()
    const barrier = behind.barrier()
    const rejected = t.rejects(barrier, {
      code: 'CATALOG_BEHIND',
      message: /at revision 1 and did not reach 2 within 15 s/,
    })
    await settled(barrier)
    await clock.advance(15_000)
    await rejected
  })

  await t.test('a pending read barrier and later writes fail with CATALOG_CLOSED once the catalog closes', async t => {
    const { behind } = await setUp()
    const waiting = behind.barrier()
    const rejected = t.rejects(waiting, { code: 'CATALOG_CLOSED', status: 503 })
    await settled(waiting)
    behind.close()
    await rejected
    await t.rejects(behind.execute(register(node)), { code: 'CATALOG_CLOSED' })
    await t.rejects(behind.barrier(), { code: 'CATALOG_CLOSED' })
  })
})

void t.test('catalog read barriers requested in the same tick share one barrier request to the store', async t => {
  const store = openMemoryStore()
  let barriers = 0
  const { catalog } = await openCatalog(t, {
    store: {
      ...lagging(store),
      barrier: () => {
        barriers++
        return store.barrier()
      },
    },
  })
  await Promise.all(Array.from({ length: 100 }, () => catalog.barrier()))
  t.equal(barriers, 1)
  await catalog.barrier()
  t.equal(barriers, 2)
})

void t.test('the catalog calls onUnreadable for a stored entry it cannot decode, and omits it', async t => {
  const store = openMemoryStore()
  await store.commit({
    when: [],
    then: [
      { kind: 'put', key: 'service/n1/bad', value: Buffer.from('garbage') },
      { kind: 'put', key: 'elsewhere/x', value: Buffer.from('?') },
    ],
  })
  const reported: string[] = []
  const catalog = await Catalog.open({
    store,
    clock: systemClock,
    onUnreadable: (key, error) => {
      reported.push(`${key} ${error.code}`)
    },
  })
  await catalog.execute(register({ ...node, service: { name: 'web' } }))
  t.strictSame(reported, ['service/n1/bad CATALOG_UNREADABLE'], 'reported once; unknown tables are ignored')
  await store.commit({ when: [], then: [{ kind: 'put', key: serviceKey('n1', 'web'), value: Buffer.from('garbage') }] })
  t.strictSame(catalog.health.instances('web'), [])
  t.equal(reported.length, 2)
  t.equal(catalog.health.topics.instances('web').index, catalog.revision)
  await catalog.execute(register({ ...node, service: { name: 'web' } }))
  t.equal(catalog.health.instances('web').length, 1, 'a registration overwrites the unreadable entry')
  catalog.close()
  await store.close()
})

void t.test('a registration replaces an undecodable node, but a check-and-set replaces no undecodable key', async t => {
  const store = openMemoryStore()
  const value = Buffer.from('garbage')
  await store.commit({ when: [], then: ['node/n1', 'kv/a'].map(key => ({ kind: 'put', key, value })) })
  const catalog = await Catalog.open({ store, clock: systemClock })
  t.strictSame([...catalog.unreadableKeys.keys()].sort(), ['kv/a', 'node/n1'])
  await catalog.execute(register({ ...node, service: { name: 'web' } }))
  await t.rejects(catalog.execute(kvCas({ key: 'a', flags: 0n, value }, 0)), { code: 'CATALOG_CONFLICT' })
  t.strictSame([...catalog.unreadableKeys.keys()], ['kv/a'])
  catalog.close()
  await store.close()
})

void t.test('the instance list of a service is cached until a change affects it', async t => {
  const { catalog } = await openCatalog(t)
  await catalog.execute(register({ ...node, service: { name: 'web' } }))
  const list = catalog.health.instances('web')
  await catalog.execute(register({ ...node, service: { name: 'db' } }))
  t.equal(catalog.health.instances('WEB'), list)
  await catalog.execute(register({ ...node, checks: [{ id: 'c' }] }))
  t.not(catalog.health.instances('web'), list)
})
