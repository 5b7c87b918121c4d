import path from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import t, { type Test } from 'tap'
import { program } from '../support/agent-process.js'
import { loopbackAddress } from '../support/loopback-address.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { until } from '../support/until.js'
import { ReleaseAgent } from './agent.js'
import { buildRelease } from './build-release.js'
import { previousRelease } from './releases.js'
import { aclSettings, managementToken, readAgent, readCatalog } from './sample-data.js'
import { seedAgent, seedCatalog, seedDeclared, seedNamedPorts, untilContains } from './sample-data.js'

/** Three servers and two client agents, with ACLs and encryption. */
async function cluster(t: Test): Promise<readonly ReleaseAgent[]> {
  const agents: ReleaseAgent[] = []
  t.teardown(() => Promise.all(agents.map(agent => agent.stop())))
  const root = temporaryDirectory(t)
  for (const name of ['s1', 's2', 's3', 'early', 'late']) {
    const flags = /^s\d/.test(name) ? ['-server', '-bootstrap-expect=3'] : []
    const directory = path.join(root, name)
    agents.push(new ReleaseAgent({ name, host: await loopbackAddress(), directory, flags, token: managementToken }))
  }
  const settings = {
    retry_join: agents.slice(0, 3).map(({ host }) => host),
    retry_interval: '1s',
    performance: { raft_multiplier: 2, leave_drain_time: '10ms' },
    encrypt: Buffer.alloc(32, 7).toString('base64'),
    ...aclSettings,
  }
  for (const agent of agents) agent.writeConf('agent.json', settings)
  return agents
}

/** A service with named ports and a tag from a check. Its checks target the agent's own HTTP port. */
const taggedService = ({ host }: ReleaseAgent) => ({
  name: 'tagged',
  ports: [
    { name: 'http', port: 80, default: true },
    { name: 'metrics', port: 90 },
  ],
  priority: 2,
  locality: { region: 'eu' },
  check: { http: `http://${host}:8500/v1/absent`, interval: '1s', expect: { status: [404] } },
  tags_from_checks: { primary: { tcp: `${host}:8500`, interval: '1s' } },
})

/** Concurrent writes, which a client agent forwards in batches. */
async function writeConcurrently(t: Test, agent: ReleaseAgent): Promise<void> {
  const keys = Array.from({ length: 30 }, (_, at) => `/v1/kv/concurrent/${at}`)
  const created = await Promise.all(keys.map(key => agent.json('PUT', `${key}?cas=0`, 'v')))
  t.strictSame(
    created,
    keys.map(() => true),
    `each write through ${agent.name} runs once`,
  )
  await Promise.all(keys.map(key => agent.json('DELETE', key)))
}

/** Restarts all servers at once, each with its own release, and asserts that no client agent fails. */
async function restartServers(
  t: Test,
  servers: readonly (readonly [ReleaseAgent, string])[],
  clients: readonly ReleaseAgent[],
): Promise<void> {
  await Promise.all(servers.map(([server]) => server.stop('SIGKILL')))
  await Promise.all(servers.map(([server, release]) => server.start(release)))
  for (const client of clients)
    await until(`${client.name} has a leader again`, async () => (await client.json('GET', '/v1/status/leader')) !== '')
  const failures = servers.flatMap(([{ output }]) => output.split('\n')).filter(line => line.includes('new=failed'))
  t.strictSame(
    failures.filter(line => clients.some(({ name }) => line.includes(`node=${name} `))),
    [],
  )
}

t.test(`a rolling upgrade from ${previousRelease.version} retains all data`, async t => {
  const old = await buildRelease(previousRelease)
  const agents = await cluster(t)
  const [s1, s2, s3, early, late] = agents as [ReleaseAgent, ReleaseAgent, ReleaseAgent, ReleaseAgent, ReleaseAgent]
  await Promise.all(agents.map(agent => agent.start(old)))
  await seedCatalog(s1)
  await seedNamedPorts(s1)
  await seedDeclared([s1, s2, s3])
  for (const agent of [s1, late]) await seedAgent(agent)
  const catalog = await readCatalog(s1)
  const locals = [await readAgent(s1), await readAgent(late)]
  const ports: number[] = []

  // One client agent goes first, so that both directions of every call are mixed at some point.
  for (const upgraded of [early, s1, s2, s3, late]) {
    await upgraded.stop()
    await upgraded.start(program)
    if (upgraded === s1)
      await restartServers(
        t,
        [
          [s1, program],
          [s2, old],
          [s3, old],
        ],
        [early, late],
      )
    for (const agent of agents) {
      const port = ports.length + 1
      const Service = { ID: 'probe', Service: `probe-${upgraded.name}`, Port: port }
      await until(`${agent.name} accepts a write`, () =>
        agent.json('PUT', '/v1/catalog/register', { Node: `probe-${port}`, Address: '192.0.2.9', Service }),
      )
      ports.push(port)
      const expected = ports.slice(-agents.indexOf(agent) - 1)
      for (const reader of agents) {
        await until(`the DNS of ${reader.name} is current`, async () =>
          isDeepStrictEqual(await reader.ports(`${Service.Service}.service.consul`), expected),
        )
        const instances = await reader.json<unknown[]>('GET', `/v1/health/service/${Service.Service}`)
        t.equal(instances.length, expected.length, `${reader.name} reads what ${agent.name} wrote`)
        await until(`the cached reads of ${reader.name} are current`, async () => {
          const cached = await reader.json<unknown[]>('GET', `/v1/health/service/${Service.Service}?cached`)
          return cached.length === expected.length
        })
      }
      await untilContains(`${agent.name} has the catalog`, catalog, () => readCatalog(agent))
    }
    early.writeConf('tagged.json', { service: taggedService(early) })
    for (const reader of agents)
      await until(`${reader.name} has the default port and the tag`, async () =>
        isDeepStrictEqual(await reader.ports('primary.tagged.service.consul'), [80]),
      )
    for (const agent of [early, late]) await writeConcurrently(t, agent)
    await untilContains('local entries are intact', locals, () => Promise.all([readAgent(s1), readAgent(late)]))
    // Both CLIs, against s2 just before and after its upgrade.
    if (upgraded !== s1 && upgraded !== s2) continue
    for (const [cli, name] of [
      [old, previousRelease.version],
      [program, 'this build'],
    ] as const)
      for (const command of ['reload', 'plan', 'services'])
        t.hasStrict(await s2.command(cli, [command]), { code: 0 }, `${command} of ${name}`)
  }
  await until('the catalog has the named port', async () =>
    isDeepStrictEqual(await late.ports('_metrics._tcp.tagged.service.consul'), [90]),
  )
})
