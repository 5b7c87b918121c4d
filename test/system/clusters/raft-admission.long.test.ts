import t from 'tap'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { startCluster } from '../../support/cluster.js'
import { until } from '../../support/until.js'
import {
  addMachine,
  addServer,
  asOperator,
  createJoinToken,
  startFirstServer,
  waitForReason,
} from './enrolling-cluster.js'

const voters = async (server: ClusterAgent) => (await server.get<string[]>('/v1/status/peers')).sort().join()
const addresses = (...servers: ClusterAgent[]) =>
  servers
    .map(({ address }) => `${address}:8300`)
    .sort()
    .join()

void t.test('a server with the name of a running member gets no vote until that member has left', async t => {
  const cluster = await startCluster(t, { servers: 2 })
  const [s1, s2] = cluster.servers as [ClusterAgent, ClusterAgent]
  const namesake = await (
    await cluster.add({ name: 's2', role: 'server', flags: [`-retry-join=${s1.address}`] })
  ).start()
  await waitForReason(namesake, /Node name s2 is reserved/)
  t.equal(await voters(s1), addresses(s1, s2))
  await s2.cli('leave')
  await until('it takes the place', async () => (await voters(s1)) === addresses(s1, namesake))
})

void t.test('a voter that was replaced while it was down loses its vote, and stays out', async t => {
  const { cluster, server: s1 } = await startFirstServer(t, { autopilot: { cleanup_dead_servers: false } })
  const s2 = await addServer(cluster, 's2', s1)
  const old = await addServer(cluster, 's3', s1)
  const setCleanup = (value: boolean) =>
    asOperator(s1, 'operator autopilot set-config', `-cleanup-dead-servers=${value}`)
  await setCleanup(false)
  await old.crash()
  const next = await (await addMachine(cluster, 's3')).start()
  const token = await until('a token is created', () => createJoinToken(s1, '-server', '-node=s3'))
  t.match(await next.cli('join', '-wait=2m', token), { code: 0 })
  // A rejected server is slow to respond to the request that `start` waits for.
  void old.start().catch(() => undefined)
  await waitForReason(old, /Node name s3 is reserved|not enrolled/)
  await setCleanup(true)
  await until('it is out', async () => (await voters(s1)) === addresses(s1, s2, next))
  await until('it knows why', () => old.output.includes('was replaced by another machine'))
  t.equal(await voters(s1), addresses(s1, s2, next))
})
