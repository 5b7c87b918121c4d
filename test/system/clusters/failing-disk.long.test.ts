import { randomBytes, randomUUID } from 'node:crypto'
import t from 'tap'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { startCluster } from '../../support/cluster.js'
import { fillDisk, makeReadOnly, mountSmallDisk } from '../../support/small-disk.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

const token = randomUUID()
const settings = {
  encrypt: randomBytes(32).toString('base64'),
  acl: { enabled: true, default_policy: 'deny', tokens: { initial_management: token, default: token } },
}

const statusAt = async (agent: ClusterAgent): Promise<string> => (await agent.cli('status')).out

t.test('a server and a client agent start on failing disks, report that, and recover by themselves', async t => {
  const serverDisk = temporaryDirectory(t)
  const clientDisk = temporaryDirectory(t)
  mountSmallDisk(t, serverDisk, '400m')
  mountSmallDisk(t, clientDisk, '8m')
  const dataDirs = [undefined, undefined, serverDisk, clientDisk]
  const cluster = await startCluster(t, { servers: 3, clients: 1, dataDirs, conf: { 'main.json': settings } })
  const [healthy, , server, client] = cluster.agents
  if (healthy === undefined || server === undefined || client === undefined) throw new Error('no agents')
  for (const damage of [fillDisk, makeReadOnly]) {
    await Promise.all([server.stop('SIGUSR2'), client.stop('SIGUSR2')])
    const repairs = [damage(serverDisk), damage(clientDisk)]
    await Promise.all([server.start(), client.start()])
    await until(`the status names both disks after ${damage.name}`, async () => {
      const status = await statusAt(healthy)
      return [serverDisk, clientDisk].every(disk => status.includes(`writes to ${disk} fail`))
    })
    t.match(await statusAt(healthy), '2 of 3 are healthy')
    t.match(await server.cli('ready'), { code: 1, err: /data directory.*so etcd cannot run/ })
    t.equal((await server.cli('ready', '-level=started')).code, 0)
    t.equal(await client.put('/v1/kv/key', damage.name), 'true')
    for (const repair of repairs) repair()
    await until('the problems end', async () => /3 of 3 are healthy(?![^]*error:)/.test(await statusAt(healthy)))
    t.equal(await (await server.api('/v1/kv/key?raw&consistent')).text(), damage.name)
  }
  t.notMatch(server.output, 'an RPC failed unexpectedly')
})
