// @requires own-network
import net from 'node:net'
import { once } from 'node:events'
import t from 'tap'
import type { FleetStatus } from '../../../src/model/fleet-status.js'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { startCluster } from '../../support/cluster.js'
import { until } from '../../support/until.js'

t.test('a standby is unverified across commits and restarts, but an edit that breaks an instance is not', async t => {
  const cluster = await startCluster(t, { servers: 1, clients: 1 })
  const [primary, standby] = cluster.agents as [ClusterAgent, ClusterAgent]
  const server = net.createServer(socket => socket.destroy())
  await once(server.listen(0, new URL(primary.url).hostname), 'listening')
  t.teardown(() => void server.close())
  const { port } = server.address() as net.AddressInfo
  const check = { tcp: true, interval: '1s' }

  /** Resolves with the findings of the standby's host once its checks have run. */
  const deploy = async (revision: string, services: readonly object[]) => {
    for (const agent of cluster.agents) {
      agent.write('REVISION', '')
      agent.write('all.json', { services })
      agent.write('REVISION', revision)
    }
    const flags = [`-revision=${revision}`, '-ignore-earlier-failures']
    await primary.cli('status', '-node=s1', '-wait=2m', ...flags)
    return until('the checks have run', async () => {
      const { out } = await primary.cli('status', '-node=c1', '-format=json', ...flags)
      const { Unmet, Unverified, Agents } = JSON.parse(out) as FleetStatus
      if (Agents.Unknown.length > 0 || Unmet.some(({ Message }) => !Message.includes('failed'))) return false
      return [...Unmet.map(({ Message }) => Message), ...Unverified.map(({ Code, Service }) => `${Code} ${Service}`)]
    })
  }
  const db = { name: 'db', port, check }
  t.strictSame(await deploy('aaa', [db]), ['never-passed db'])
  await standby.stop()
  await standby.start()
  t.strictSame(await deploy('bbb', [db, { name: 'web' }]), ['never-passed db'])
  t.strictSame(await deploy('ccc', [db, { name: 'web', port, check }]), [
    'check "service:web" failed in its latest run',
    'never-passed db',
  ])
})
