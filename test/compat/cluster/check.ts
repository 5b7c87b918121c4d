import { once } from 'node:events'
import fs from 'node:fs'
import net from 'node:net'
import path from 'node:path'
import type { Test } from 'tap'
import { program } from '../../support/agent-process.js'
import { killAll, processesOf } from '../../support/processes.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'
import { ReleaseAgent } from '../agent.js'
import { unpack } from '../archive.js'
import { isAtLeast, type Release } from '../releases.js'
import { readAgent, readCatalog, untilContains } from '../sample-data.js'
import { Agents, removeAddress } from './agents.js'
import { featuresOf } from './features.js'
import type { Expected } from './write.js'

/** An agent replaces such a file if it cannot read it, or if the catalog has lost the value. */
const identityFiles = ['probe-key', 'cluster-id', 'cluster-key', 'local-interface.json']

/** Tests this build on the data that `writeCluster` has written to the folder `fixture`. */
export async function checkCluster(t: Test, release: Release, fixture: string): Promise<void> {
  const expected = JSON.parse(fs.readFileSync(path.join(fixture, 'cluster.json'), 'utf8')) as Expected
  const unpacked = (t: Test): Agents => {
    const directory = temporaryDirectory(t)
    unpack(path.join(fixture, 'cluster.tar.gz'), directory)
    const agents = new Agents(release, directory)
    t.teardown(async () => {
      // A server that is killed leaves its etcd running.
      await Promise.all([...agents.members, agents.newcomer].map(agent => agent.stop('SIGKILL')))
      killAll(processesOf([directory]))
      await until('etcd has exited', () => processesOf([directory]).length === 0)
      if (!t.passing()) for (const { name, output } of agents.members) t.comment(`--- ${name}\n${output.slice(-3000)}`)
    })
    return agents
  }

  await t.test('all agents start together', async t => {
    const agents = unpacked(t)
    for (const [, { prepare }] of featuresOf(release)) prepare?.(agents)
    await t.test('every member has the catalog, its identity and its own entries, and can write', t =>
      checkMembers(t, agents, expected),
    )
    for (const [name, { title, check }] of featuresOf(release))
      await t.test(title, t => check(t, { agents, release, program }, expected.features[name]))
  })

  const addressLists = ['known-servers.json', ...(isAtLeast(release, '0.4.0') ? ['known-addresses.json'] : [])]
  for (const list of addressLists)
    await t.test(`a client agent finds the servers in ${list}`, async t => {
      const agents = unpacked(t)
      for (const other of addressLists.filter(name => name !== list)) fs.rmSync(agents.client.path(`data/${other}`))
      await checkFindsServers(t, agents)
    })

  if (isAtLeast(release, '0.3.0'))
    await t.test('a client agent without servers answers from dns-views.jsonl', async t => {
      const { client } = unpacked(t)
      // The agent ignores a file that is older than a day, so its clock goes back to when the file was written.
      const setBack = `const { now } = Date; Date.now = () => now() - ${Date.now() - expected.stoppedAt}`
      client.nodeFlags = [`--import=data:text/javascript,${setBack}`]
      await client.start(program, '/v1/agent/services')
      t.strictSame(await client.ports('db.service.consul'), [5432, 5433, 5434])
    })

  if (isAtLeast(release, '0.4.0'))
    await t.test('an agent notices that the machine has lost the address in local-address', async t => {
      const { name, host, directory } = unpacked(t).client
      const agent = new ReleaseAgent({ name, host: '127.0.0.1', directory, flags: [`-advertise=${host}`] })
      t.teardown(() => agent.stop())
      removeAddress(host)
      await agent.start(program, '/v1/agent/services')
      t.ok(await until('it logs the loss', () => agent.output.includes(`no longer has the address ${host}`)))
    })
}

async function checkMembers(t: Test, { s1, members }: Agents, expected: Expected): Promise<void> {
  const files = members.flatMap(agent => identityFiles.map(name => agent.path(`data/${name}`))).filter(fs.existsSync)
  const readIdentities = () => Object.fromEntries(files.map(file => [file, fs.readFileSync(file, 'utf8')]))
  const identities = readIdentities()
  await Promise.all(members.map(agent => agent.start(program)))
  await untilContains('the local entries are intact', expected.members, () => Promise.all(members.map(readAgent)))
  for (const agent of members) {
    await untilContains(`${agent.name} has the catalog`, expected.catalog, () => readCatalog(agent))
    t.ok(await until(`${agent.name} accepts a write`, () => agent.json('PUT', `/v1/kv/${agent.name}`, 'new')))
  }
  t.equal((await s1.json<unknown[]>('GET', '/v1/status/peers')).length, 3)
  t.strictSame(readIdentities(), identities)
}

/** Real servers would contact the client agent, so these only accept connections. Its `role.json` names the first. */
async function checkFindsServers(t: Test, { client, servers }: Agents): Promise<void> {
  let connections = 0
  for (const { host } of servers.slice(1)) {
    const listener = net.createServer(socket => {
      connections++
      socket.destroy()
    })
    await once(listener.listen(8301, host), 'listening')
    t.teardown(() => once(listener.close(), 'close'))
  }
  await client.start(program, '/v1/agent/services')
  t.ok(await until('it connects to a server', () => connections > 0))
}
