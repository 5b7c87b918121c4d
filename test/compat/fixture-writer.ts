// Writes a part of the fixture of a release with that release's program. The last argument is a key of `parts`:
//   node tools/build.mjs --tests && node build/test/compat/fixture-writer.js 0.8.0-format-2 agents
//   unshare --net node build/test/compat/fixture-writer.js 0.8.0-format-2 cluster
// The first run builds the release, which downloads packages.
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { loopbackAddress } from '../support/loopback-address.js'
import { until } from '../support/until.js'
import { ReleaseAgent } from './agent.js'
import { pack } from './archive.js'
import { buildRelease } from './build-release.js'
import { writeCluster } from './cluster/write.js'
import { fixtureOf, isAtLeast, releaseNamed } from './releases.js'
import { aclSettings, managementToken, readAgent, readCatalog, seedAgent, seedCatalog } from './sample-data.js'
import { seedDeclared, seedNamedPorts, unusualIds } from './sample-data.js'

const parts = new Map([
  ['agents', writeAgents],
  ['cluster', () => writeCluster(release, program, fixture)],
  ['agent-tokens', writeAgentTokens],
  ['unusual-ids', writeUnusualIds],
])

const release = releaseNamed(process.argv[2])
const writePart = parts.get(process.argv[3] ?? '')
if (writePart === undefined) throw new Error(`after the release, name one of ${[...parts.keys()].join(', ')}`)
const program = await buildRelease(release)
const fixture = fixtureOf(release)
const work = fs.mkdtempSync(path.join(os.tmpdir(), 'muster-fixture-'))
fs.mkdirSync(fixture, { recursive: true })
await writePart()
fs.rmSync(work, { recursive: true })

async function start(name: string, hasAcls: boolean): Promise<ReleaseAgent> {
  const token = hasAcls ? managementToken : undefined
  const agent = new ReleaseAgent({ name, host: await loopbackAddress(), directory: path.join(work, name), token })
  // Without leave_on_terminate, the client agent stays a member when it stops.
  agent.writeConf('agent.json', { leave_on_terminate: false, ...(hasAcls && aclSettings) })
  await agent.start(program)
  return agent
}

/** A single server, a snapshot of it, and a client agent. */
async function writeAgents(): Promise<void> {
  const server = await start('server', release.hasAcls)
  await seedCatalog(server)
  if (isAtLeast(release, '0.3.0')) await seedDeclared([server])
  await seedAgent(server)
  if (isAtLeast(release, '0.2.0')) await seedNamedPorts(server)
  await server.command(program, ['snapshot', 'save', path.join(fixture, 'catalog.snap')])

  // The client agent has no cluster settings: only its data directory records that `join` made it a client.
  const joined = await start('joined', false)
  const client = await start('client', false)
  await client.json('PUT', `/v1/agent/join/${joined.host}`)
  await until('it has restarted as a client agent', async () =>
    JSON.stringify(await readAgent(client)).includes('"server":false'),
  )
  await seedAgent(client)

  const expected = {
    catalog: await readCatalog(server),
    server: await readAgent(server),
    client: await readAgent(client),
  }
  fs.writeFileSync(path.join(fixture, 'expected.json'), `${JSON.stringify(expected, null, 2)}\n`)
  for (const agent of [client, joined, server]) await agent.stop()
  pack(path.join(fixture, 'agents.tar.gz'), work, ['server', 'client'])
}

/** A single server with the agent tokens of two nodes, and the files that hold those tokens. */
async function writeAgentTokens(): Promise<void> {
  const server = await start('s1', true)
  for (const node of ['c1', 'c2']) {
    const { out } = await server.command(program, ['acl', 'agent-tokens', `-node=${node}`])
    fs.writeFileSync(server.path(`${node}.json`), out)
  }
  await server.stop()
  pack(path.join(fixture, 'agent-tokens.tar.gz'), server.directory, ['data', 'c1.json', 'c2.json'])
}

/** A single server that has crashed, with a service and a check for each of {@link unusualIds}. */
async function writeUnusualIds(): Promise<void> {
  const server = await start('s1', true)
  for (const ID of unusualIds)
    await server.json('PUT', '/v1/agent/service/register', { ID, Name: 'shop', Check: { CheckID: ID, TTL: '1h' } })
  const instances = () => server.json<unknown[]>('GET', '/v1/catalog/service/shop')
  await until('the catalog has all instances', async () => (await instances()).length === unusualIds.length)
  await server.stop('SIGKILL')
  pack(path.join(fixture, 'unusual-ids.tar.gz'), server.directory, ['data'])
}
