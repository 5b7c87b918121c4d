import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { until } from '../../support/until.js'
import type { ReleaseAgent } from '../agent.js'
import { pack } from '../archive.js'
import { isAtLeast, type Release } from '../releases.js'
import { aclSettings, managementToken, readAgent, readCatalog } from '../sample-data.js'
import { seedAgent, seedCatalog, seedDeclared, seedNamedPorts } from '../sample-data.js'
import { Agents, hasJoinTokens } from './agents.js'
import { createJoinToken, featuresOf, join } from './features.js'

/** What the release itself returned before it was stopped. */
export interface Expected {
  /** In Unix milliseconds. */
  readonly stoppedAt: number
  readonly catalog: unknown
  /** The ID, role, services and checks of each member. */
  readonly members: readonly unknown[]
  /** What each feature has returned from `write`. */
  readonly features: Readonly<Record<string, unknown>>
}

const common = {
  retry_interval: '1s',
  performance: { raft_multiplier: 2, leave_drain_time: '10ms' },
  // A client agent then stays a member when it stops.
  leave_on_terminate: false,
}

const encrypt = Buffer.alloc(32, 7).toString('base64')

/**
 * Runs a cluster of a release, fills it and stops it. Writes `cluster.tar.gz` with the directories of
 * its agents, and `cluster.json` with their expected contents, to the folder `fixture`.
 */
export async function writeCluster(release: Release, program: string, fixture: string): Promise<void> {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'muster-fixture-'))
  const agents = new Agents(release, directory)
  try {
    const expected = await fill(release, agents, program)
    fs.writeFileSync(path.join(fixture, 'cluster.json'), `${JSON.stringify(expected, null, 2)}\n`)
  } finally {
    for (const group of [[agents.client, agents.enrolled], agents.servers])
      await Promise.all(group.map(agent => agent.stop()))
  }
  const names = agents.members.map(({ name }) => name)
  pack(path.join(fixture, 'cluster.tar.gz'), directory, names)
  fs.rmSync(directory, { recursive: true })
}

async function fill(release: Release, agents: Agents, program: string): Promise<Expected> {
  const { s1, servers, client, members } = agents
  if (hasJoinTokens(release)) await growFromSingleServer(agents, program)
  else await bootstrap(release, agents, program)
  await until('all servers vote', async () => (await s1.json<unknown[]>('GET', '/v1/status/peers')).length === 3)
  await startClient(release, agents, program)
  if (isAtLeast(release, '0.2.0')) await seedNamedPorts(s1)
  if (isAtLeast(release, '0.3.0')) await seedDeclared(servers)
  await seedAgent(client)
  const features: Record<string, unknown> = {}
  for (const [name, { write }] of featuresOf(release)) features[name] = await write({ agents, release, program })
  const catalog = await readCatalog(s1)
  return { catalog, members: await Promise.all(members.map(readAgent)), features, stoppedAt: Date.now() }
}

async function bootstrap({ hasAcls }: Release, { s1, servers }: Agents, program: string): Promise<void> {
  const cluster = { server: true, bootstrap_expect: 3, retry_join: servers.map(({ host }) => host) }
  for (const server of servers)
    server.writeConf('agent.json', { ...common, ...cluster, ...(hasAcls && { ...aclSettings, encrypt }) })
  await Promise.all(servers.map(server => server.start(program)))
  await seedCatalog(s1)
}

/** The catalog starts in LMDB, and moves to etcd when the second server joins. */
async function growFromSingleServer({ s1, servers, enrolled }: Agents, program: string): Promise<void> {
  const changeLog = { change_log: { max_age: '876000h' } }
  s1.writeConf('agent.json', { ...common, ...changeLog, ...aclSettings, encrypt, server: true, bootstrap_expect: 1 })
  await s1.start(program)
  await seedCatalog(s1)
  const enroll = async (agent: ReleaseAgent, settings: object, ...flags: readonly string[]): Promise<void> => {
    agent.writeConf('agent.json', settings)
    await join(agent, program, await createJoinToken(s1, program, ...flags))
  }
  for (const server of servers.slice(1)) await enroll(server, { ...common, ...changeLog }, '-server')
  await enroll(enrolled, common)
}

/** The client agent gets a server's address only once, and has no DNS token in its files. */
async function startClient({ hasAcls }: Release, { s1, client }: Agents, program: string): Promise<void> {
  const tokens = { agent: managementToken, config_file_service_registration: managementToken }
  const acl = { ...aclSettings.acl, tokens, enable_token_persistence: true }
  client.writeConf('agent.json', { ...common, server: false, ...(hasAcls && { acl, encrypt }) })
  client.flags = [`-retry-join=${s1.host}`]
  await client.start(program)
}
