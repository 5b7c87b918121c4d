import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { killAll, processesOf } from '../../support/processes.js'
import { until } from '../../support/until.js'
import {
  addMachine,
  addServer,
  asOperator,
  createJoinToken,
  read,
  startFirstServer,
  tokensOf,
  waitForInstances,
  waitForReason,
} from './enrolling-cluster.js'

const fileOf = (agent: ClusterAgent, name: string): string => fs.readFileSync(path.join(agent.dataDir, name), 'utf8')
const peers = async (server: ClusterAgent): Promise<number> => (await server.get<string[]>('/v1/status/peers')).length
const usesOf = async (server: ClusterAgent): Promise<number> =>
  (await read<{ Server: boolean; Used: number }[]>(server, '/v1/acl/join-tokens')).find(one => !one.Server)?.Used ?? 0

async function powerOff(agent: ClusterAgent): Promise<void> {
  await agent.stop('SIGKILL')
  killAll(processesOf([agent.dataDir]))
}

void t.test('twenty machines from one image each get an identity of their own, through a leader change', async t => {
  const { cluster, server } = await startFirstServer(t)
  const servers = [server, await addServer(cluster, 's2', server), await addServer(cluster, 's3', server)]
  const leader = await cluster.leader(servers)
  const [survivor = server] = servers.filter(one => one !== leader)
  const token = await createJoinToken(survivor, '-uses=20', '-node-prefix=web-', '-service=web')

  // The package starts the agent while the image is built, so all machines have the same node ID.
  const image = await (await addMachine(cluster, 'builder')).start()
  await image.stop()
  const machines: ClusterAgent[] = []
  for (let number = 1; number <= 20; number++) {
    const machine = await addMachine(cluster, `web-${number}`, { token })
    fs.cpSync(image.dataDir, machine.dataDir, { recursive: true })
    machines.push(machine)
  }
  const starting = Promise.all(machines.map(machine => machine.start()))
  const enrolled = (): number => servers.flatMap(({ output }) => output.match(/enrolled a machine.*web-/g) ?? []).length
  await until('the first machine has enrolled', () => enrolled() > 0)
  await powerOff(leader)
  t.ok(enrolled() < 20, `the leader failed after ${enrolled()} enrollments`)
  await starting

  await waitForInstances(survivor, ...machines.map(({ name }) => name))
  t.equal(await usesOf(survivor), 20)
  t.equal(new Set(machines.map(machine => fileOf(machine, 'node-id'))).size, 20)
  const secrets = machines.flatMap(one =>
    Object.values((JSON.parse(fileOf(one, 'enrollment.json')) as { secrets: Record<string, string> }).secrets),
  )
  t.equal(new Set(secrets).size, 60)
  for (const { name } of machines) t.equal((await tokensOf(survivor, name)).length, 3, name)
  t.notMatch(cluster.agents.map(({ output }) => output).join(), new RegExp([token.slice(60, 90), ...secrets].join('|')))
})

void t.test('servers are added and removed with one command each, and a client agent outlasts them all', async t => {
  const { cluster, server: s1 } = await startFirstServer(t)
  const client = await (await addMachine(cluster, 'c1', { token: await createJoinToken(s1) })).start()
  await waitForInstances(s1, 'c1')
  const s2 = await addServer(cluster, 's2', s1)
  const s3 = await addServer(cluster, 's3', s1)
  const s4 = await addServer(cluster, 's4', s1)
  t.match(await asOperator(s2, 'remove', 's2'), { code: 1, err: 'is the server that received this request' })

  await t.test('a running server that is removed stays out until it gets a new token', async t => {
    await until('the servers are healthy', async () => (await asOperator(s2, 'remove', 's4')).code === 0)
    t.strictSame([await peers(s2), await tokensOf(s2, 's4')], [3, []])
    await s4.stop()
    // Without a catalog, it is slow to respond to the harness.
    const starting = s4.start()
    await waitForReason(s4, /was removed from this cluster with "muster remove"/)
    t.equal(await peers(s2), 3)
    t.match(await s4.cli('join', '-wait=2m', await createJoinToken(s2, '-server')), { code: 0 })
    await until('it votes again', async () => (await peers(s2)) === 4)
    await starting
  })

  await powerOff(s1)
  await until('s1 is removed', async () => (await asOperator(s3, 'remove', 's1')).code === 0)
  t.equal(await peers(s3), 3)
  await client.stop()
  await waitForInstances(s3)
  await client.start()
  await waitForInstances(s3, 'c1')
  t.equal(await usesOf(s3), 1, 'it did not enroll again')
})
