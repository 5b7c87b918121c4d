import t from 'tap'
import { previousCatalog } from '../kept-alone.js'
import { MemoryServers, type MemoryServer } from '../memory-servers.js'

/** `records` is undefined for a server without a store. The servers' IDs ascend. */
async function bootstrap(plans: readonly { readonly records?: number; readonly expect?: number }[]) {
  const world = new MemoryServers()
  const servers = plans.map(({ records, expect = 3 }, i) =>
    world.make({
      expect,
      ...(records !== undefined && { previous: previousCatalog({ summary: { records, revision: 900 - i } }) }),
    }),
  )
  for (const server of servers) server.start()
  await world.settle(Promise.all(servers.map(({ formation }) => formation.join(servers.map(({ host }) => host)))))
  await world.agree(servers)
  return servers
}

const warnings = ({ log }: MemoryServer) =>
  log.lines.filter(({ level }) => level === 'warn').map(({ fields: { used, unused } }) => ({ used, unused }))

for (const [what, plans, expected] of [
  ['the only one with data', [{ records: 0 }, { records: 0 }, { records: 1 }], 's3'],
  ['the one with the most data', [{ records: 1 }, { records: 50 }, { records: 2 }], 's2'],
  ['the lower ID of two with as much', [{}, { records: 5 }, { records: 5, expect: 0 }], 's2'],
  ['one with data but no bootstrap_expect', [{ records: 0 }, {}, { records: 1, expect: 0 }], 's3'],
  ['never an empty one without bootstrap_expect', [{ records: 0, expect: 0 }, {}, {}], 's2'],
] as const)
  void t.test(`the bootstrap server is ${what}`, async t => {
    const servers = await bootstrap(plans)
    t.strictSame(
      servers.filter(({ starts }) => starts.includes('found')).map(({ name }) => name),
      [expected],
    )
  })

void t.test('indexes continue from the highest revision, and unused data is reported on both sides', async t => {
  const servers = await bootstrap([{ records: 0 }, { records: 1 }, { records: 2 }])
  t.equal(servers[2]?.etcd.firstRevision, 900)
  const used = 'the catalog of server s3'
  t.strictSame(servers.map(warnings), [[], [{ used, unused: undefined }], [{ used, unused: 's2' }]])
})
