import t, { type Test } from 'tap'
import { openEtcdStore, revision, type Store } from '../../../../src/store/index.js'
import { cuttableProxy } from '../../../support/cuttable-proxy.js'
import { startEtcd } from '../../../support/etcd.js'
import { newRandom, seeded } from '../../../support/seeded.js'
import { until } from '../../../support/until.js'
import { MemoryPeers } from './read-peers.js'
import { put } from '../../suite.js'

/** One server's store, and the messages that it reported. */
interface Server {
  readonly store: Store
  readonly events: string[]
}

const held = 'this server acquired the read lease'

async function server(
  t: Test,
  endpoint: string,
  peers: MemoryPeers,
  name: string,
  { takesLease = true } = {},
): Promise<Server> {
  const events: string[] = []
  const store = openEtcdStore({
    connection: { endpoints: [endpoint] },
    prefix: 'm/',
    instance: name,
    peers: peers.of(name, takesLease ? name : ''),
    report: ({ message }) => {
      events.push(message)
    },
  })
  t.teardown(() => store.close())
  await store.load()
  return { store, events }
}

/** Reads until a server holds the lease. */
const acquireLease = ({ store, events }: Server): Promise<boolean> =>
  until('the server holds the lease', async () => {
    for (let i = 0; i < 10; i++) await store.barrier()
    return events.includes(held)
  })

const pause = (ms: number): Promise<void> => new Promise(resolve => setTimeout(resolve, ms))

void t.test(
  'the server with the lease for quorum-free reads sees every write that another server acknowledged or returned',
  async t => {
    const random = newRandom()
    const etcd = await startEtcd(t)
    const proxy = await cuttableProxy(t, { host: new URL(etcd.endpoint).hostname, port: 2379 })
    const peers = new MemoryPeers(random)
    const holder = await server(t, `http://127.0.0.1:${proxy.port}`, peers, 'a')
    const never = { takesLease: false }
    const others = [await server(t, etcd.socket, peers, 'b', never), await server(t, etcd.socket, peers, 'c', never)]
    await acquireLease(holder)
    let shown = 0
    let running = true
    let stalled = false
    const show = (at: number): void => {
      shown = Math.max(shown, at)
    }
    for (const { store } of others)
      store.watch(await store.barrier(), batch => {
        show(batch.revision)
      })
    const counts = { writes: 0, reads: 0, stalledReads: 0, missed: 0 }
    const ends = performance.now() + 4000
    // A busy machine needs more time to reach these counts.
    const isEnough = (): boolean => performance.now() > ends && counts.writes > 100 && counts.stalledReads > 0
    const writers = others.map(async ({ store }, writer) => {
      for (let i = 0; running; i++) {
        const { ok, revision } = await store.commit({ when: [], then: [put(`w/${writer}`, String(i))] })
        if (ok) show(revision)
        counts.writes++
        await pause(random() * 3)
      }
    })
    const readers = [holder, ...others].map(async ({ store }) => {
      while (running) {
        const before = shown
        const wasStalled = stalled
        const at = await store.barrier()
        if (at < before) counts.missed++
        if (store !== holder.store) show(at)
        counts.reads++
        if (wasStalled && stalled) counts.stalledReads++
        await pause(random() * 4)
      }
    })
    while (!isEnough()) {
      await pause(random() * 400)
      proxy.stall()
      stalled = true
      // A longer stall would make the holder lose the lease.
      await pause(random() * 220)
      stalled = false
      proxy.resume()
    }
    running = false
    await Promise.all([...writers, ...readers])
    t.comment(JSON.stringify(counts))
    t.equal(counts.missed, 0)
  },
)

void t.test(
  'writes continue after the holder of the lease for quorum-free reads is cut off, and another server acquires it',
  async t => {
    const etcd = await startEtcd(t)
    const proxy = await cuttableProxy(t, { host: new URL(etcd.endpoint).hostname, port: 2379 })
    const peers = new MemoryPeers(seeded(1))
    const gone = await server(t, `http://127.0.0.1:${proxy.port}`, peers, 'a')
    const other = await server(t, etcd.socket, peers, 'b')
    await acquireLease(gone)
    const read = await other.store.barrier()
    t.ok(read >= revision(1), 'another server reads through the holder')
    proxy.cut()
    peers.cut('a')
    const { ok } = await other.store.commit({ when: [], then: [put('k', '1')] })
    t.ok(ok)
    await acquireLease(other)
    t.ok(await other.store.barrier())
  },
)

void t.test(
  'a server that its peers cannot reach loses the lease for quorum-free reads, and their writes continue',
  async t => {
    const etcd = await startEtcd(t)
    const peers = new MemoryPeers(seeded(2))
    const slow = await server(t, etcd.socket, peers, 'a')
    const other = await server(t, etcd.socket, peers, 'b')
    await acquireLease(slow)
    // The holder still renews the lease in etcd, but its peers cannot reach it.
    peers.cut('a')
    const committed = other.store.commit({ when: [], then: [put('k', '1')] })
    const reading = until('the holder reports the revocation', async () => {
      await slow.store.barrier()
      return slow.events.some(message => message.includes('revoked the read lease'))
    })
    t.ok((await committed).ok)
    await reading
  },
)

void t.test(
  'a starting server never loads a write that a quorum-free read on the lease-holding server could still miss',
  async t => {
    const etcd = await startEtcd(t)
    const proxy = await cuttableProxy(t, { host: new URL(etcd.endpoint).hostname, port: 2379 })
    const peers = new MemoryPeers(seeded(3))
    const holder = await server(t, `http://127.0.0.1:${proxy.port}`, peers, 'a')
    const writer = await server(t, etcd.socket, peers, 'b')
    await acquireLease(holder)
    proxy.stall()
    const written = writer.store.commit({ when: [], then: [put('k', '1')] })
    const late = await server(t, etcd.socket, peers, 'c')
    const shown = await late.store.load()
    const reading = holder.store.barrier()
    proxy.resume()
    t.ok((await written).ok)
    t.ok((await reading) >= (shown.entries[0]?.modified ?? 1))
  },
)

void t.test(
  'a read barrier that demands a quorum waits for etcd, even on the holder of the lease for quorum-free reads',
  async t => {
    const etcd = await startEtcd(t)
    const proxy = await cuttableProxy(t, { host: new URL(etcd.endpoint).hostname, port: 2379 })
    const { store, events } = await server(t, `http://127.0.0.1:${proxy.port}`, new MemoryPeers(seeded(5)), 'a')
    await acquireLease({ store, events })
    proxy.stall()
    let isResolved = false
    const ofMajority = store.barrier({ requireQuorum: true }).then(at => {
      isResolved = true
      return at
    })
    const underLease = await store.barrier()
    t.notOk(isResolved)
    proxy.resume()
    t.ok((await ofMajority) >= underLease)
  },
)

void t.test('an idle server releases the lease for quorum-free reads; a peer gets it if the holder stops', async t => {
  const etcd = await startEtcd(t)
  const peers = new MemoryPeers(seeded(4))
  const one = await server(t, etcd.socket, peers, 'a')
  const other = await server(t, etcd.socket, peers, 'b')
  await acquireLease(one)
  await until('the lease is released', () => one.events.some(message => message.includes('released the read lease')))
  await acquireLease(one)
  await one.store.close()
  const startedAt = performance.now()
  await other.store.commit({ when: [], then: [put('k', '1')] })
  await acquireLease(other)
  t.comment(`${Math.round(performance.now() - startedAt)} ms`)
})
