import { randomUUID } from 'node:crypto'
import { Catalog, memberAlive, register } from '../../src/catalog/index.js'
import { clientTags } from '../../src/cluster/member-tags.js'
import { systemClock } from '../../src/lib/async/clock.js'
import { chunks } from '../../src/lib/data/chunks.js'
import { hours } from '../../src/lib/time/duration.js'
import { openMemoryStore, type Store, type StoreEntry } from '../../src/store/index.js'

const instancesPerNode = 10
const serviceNames = 500

/** Returns the store entries of client agents that run `instances` instances with a check each. */
export async function generateEntries(instances: number): Promise<readonly StoreEntry[]> {
  const store = openMemoryStore()
  const catalog = await Catalog.open({ store, clock: systemClock })
  const mark = { lease: await catalog.lease(hours(1)), ttl: hours(1), holder: randomUUID() }
  const nodes = Array.from({ length: instances / instancesPerNode }, (_, at) => at)
  for (const chunk of chunks(nodes, 500))
    await Promise.all(
      chunk.map(async at => {
        const name = `node-${at}`
        const address = `10.1.${at >> 8}.${at & 255}`
        const agent = { id: randomUUID(), name, datacenter: 'dc1', address, wanAddress: address, build: '1.0.0' }
        const info = { ...agent, ports: { raft: 0, lan: 8301, wan: 0 }, server: false }
        await catalog.execute(memberAlive({ info, tags: clientTags(info), probeKey: randomUUID(), mark }))
        for (let port = 0; port < instancesPerNode; port++) {
          const id = `service-${(at * instancesPerNode + port) % serviceNames}`
          const output = `HTTP GET http://${address}:${8000 + port}/health: 200 OK Output: ok`
          await catalog.execute(
            register({
              node: name,
              address,
              skipNodeUpdate: true,
              service: { name: id, port: 8000 + port, tags: ['v1', 'primary'] },
              checks: [
                { id: `service:${id}`, name: `Service '${id}' check`, serviceId: id, status: 'passing', output },
              ],
            }),
          )
        }
      }),
    )
  const { entries } = await store.load()
  catalog.close()
  await store.close()
  return entries
}

/** Writes the entries and closes the store. They get no leases, so the members stay alive. */
export async function fill(store: Store, entries: readonly Pick<StoreEntry, 'key' | 'value'>[]): Promise<void> {
  for (const chunk of chunks(entries, 2000))
    await store.commit({ when: [], then: chunk.map(({ key, value }) => ({ kind: 'put', key, value })) })
  await store.close()
}
