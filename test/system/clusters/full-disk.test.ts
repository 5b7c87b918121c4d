import t from 'tap'
import { startCluster } from '../../support/cluster.js'
import { fillDisk, mountSmallDisk } from '../../support/small-disk.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'
import { rawValue } from './raw-value.js'

t.test("writes continue while one server's disk is full, and that server recovers once there is space", async t => {
  const disk = temporaryDirectory(t)
  mountSmallDisk(t, disk, '400m')
  const cluster = await startCluster(t, { servers: 3, prefix: '', dataDirs: [undefined, undefined, disk] })
  const [healthy, , full] = cluster.servers
  if (healthy === undefined || full === undefined) throw new Error('no servers')
  await full.put('/v1/kv/before', '1')
  const free = fillDisk(disk)
  // Write enough to use up the space that etcd has preallocated for its log.
  const value = 'x'.repeat(400_000)
  for (let i = 0; i < 200; i++)
    await until('the write succeeds', async () => (await healthy.put(`/v1/kv/big/${i % 20}`, value)) === 'true')
  t.equal(await (await healthy.api('/v1/kv/before?raw&consistent')).text(), '1')
  t.ok(full.running, 'the agent still runs')
  free()
  await until(
    'the server with the full disk writes and reads again',
    async () => (await full.put('/v1/kv/after', '2')) === 'true' && (await rawValue(full, 'after')) === '2',
  )
  t.equal((await full.get<string[]>('/v1/kv/big/?keys&consistent')).length, 20)
})
