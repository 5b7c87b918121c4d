import t from 'tap'
import { deferred } from '../../../../src/lib/async/deferred.js'
import { previousCatalog } from '../single-server-catalog.js'
import { MemoryServers, type MemoryServer } from '../memory-servers.js'

/** `records` is undefined for a server without a store. The servers' IDs ascend. */
async function bootstrap(plans: readonly { readonly records?: number; readonly expect?: number }[]) {
  const world = new MemoryServers()
  const servers = plans.map(({ records, expect = 3 }, i) =>
    world.make({
      expect,
      ...(records !== undefined && {
        singleServerCatalog: previousCatalog({ summary: { records, revision: 900 - i } }),
      }),
    }),
  )
  for (const server of servers) server.start()
  await world.settle(Promise.all(servers.map(({ formation }) => formation.join(servers.map(({ host }) => host)))))
  await world.waitForCluster(servers)
  return servers
}

const warnings = ({ log }: MemoryServer) =>
  log.lines.filter(({ level }) => level === 'warn').map(({ fields: { used, unused } }) => ({ used, unused }))

for (const [what, plans, expected] of [
  ['the only server that has data', [{ records: 0 }, { records: 0 }, { records: 1 }], 's3'],
  ['the server with the most data', [{ records: 1 }, { records: 50 }, { records: 2 }], 's2'],
  ['the server with the lower ID if two tie on data', [{}, { records: 5 }, { records: 5, expect: 0 }], 's2'],
  ['the server with data, even without bootstrap_expect', [{ records: 0 }, {}, { records: 1, expect: 0 }], 's3'],
  ['a server with bootstrap_expect if no server has data', [{ records: 0, expect: 0 }, {}, {}], 's2'],
] as const)
  void t.test(`a new cluster is bootstrapped by ${what}`, async t => {
    const servers = await bootstrap(plans)
    t.strictSame(
      servers.filter(({ starts }) => starts.includes('bootstrap')).map(({ name }) => name),
      [expected],
    )
  })

void t.test(
  'a cluster formed from single servers starts at their highest store revision, and logs whose catalog it omits',
  async t => {
    const servers = await bootstrap([{ records: 0 }, { records: 1 }, { records: 2 }])
    t.equal(servers[2]?.etcd.firstRevision, 900)
    const used = 'the catalog of server s3'
    t.strictSame(servers.map(warnings), [[], [{ used, unused: undefined }], [{ used, unused: 's2' }]])
  },
)

void t.test(
  "a failed import of a single server's catalog at bootstrap stops etcd, deletes its data and is reported",
  async t => {
    const world = new MemoryServers()
    const reported: unknown[] = []
    const error = new Error('the disk is full')
    const server: MemoryServer = world.make({
      expect: 1,
      singleServerCatalog: previousCatalog({ read: () => Promise.reject(error) }),
      onBootstrapFailed: cause =>
        reported.push([cause, server.etcd.state, server.etcd.hasData, server.persisted.cluster]),
    })
    server.start()
    await world.until('the bootstrap has failed', () => reported.length > 0)
    t.strictSame(reported, [[error, 'stopped', false, undefined]])
  },
)

void t.test('a bootstrap attempt fails if etcd does not start within 20 s', async t => {
  const world = new MemoryServers()
  const reported: unknown[] = []
  const server = world.make({ expect: 1, onBootstrapFailed: cause => reported.push(cause) }).start()
  const stopped = deferred<undefined>()
  server.etcd.start = () => stopped.promise
  server.etcd.stop = () => Promise.resolve(stopped.resolve(undefined))
  await world.until('the bootstrap has failed', () => reported.length > 0)
  t.match(reported, [{ message: 'etcd did not start within 20 s' }])
})
