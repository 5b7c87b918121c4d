import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { startAgent, writeConf } from '../../support/agent-process.js'
import { newCluster } from '../../support/cluster.js'
import { mountSmallDisk } from '../../support/small-disk.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

const snapshotsIn = (directory: string): string[] => fs.readdirSync(directory).filter(name => name.endsWith('.snap'))

interface HasApi {
  api(path: string): Promise<Response>
}

const untilFailing = (agent: HasApi, cause: RegExp) =>
  until(`a snapshot fails with ${cause}`, async () => {
    const problems = (await (await agent.api('/v1/agent/problems')).json()) as { Code: string; Cause: string }[]
    return problems.some(({ Code, Cause }) => Code === 'snapshot-failed' && cause.test(Cause))
  })

t.test('every server of a cluster saves snapshots, and one without a quorum reports that it cannot', async t => {
  const cluster = newCluster(t)
  const shared = temporaryDirectory(t)
  const later = temporaryDirectory(t)
  const conf = { 'snapshots.json': { snapshots: { directory: shared } } }
  const first = await (await cluster.add({ name: 'first', role: 'server', expect: 2, conf })).start()
  const flags = [`-retry-join=${first.address}`, '-retry-interval=1s']
  const second = await (await cluster.add({ name: 'second', role: 'server', expect: 2, conf, flags })).start()
  await until('both have saved one', () => snapshotsIn(shared).length === 2)
  const names = snapshotsIn(shared).map(name => name.split('_'))
  t.strictSame(names.map(([, node]) => node).sort(), ['first', 'second'])
  t.equal(new Set(names.map(([, , clusterId]) => clusterId)).size, 1)

  await second.crash()
  await until('the quorum is lost', async () => !(await first.api('/v1/agent/ready')).ok)
  writeConf(path.join(first.conf, 'snapshots.json'), { snapshots: { directory: later } })
  await untilFailing(first, /No cluster leader/)
  t.strictSame(snapshotsIn(later), [])
  await second.start()
  await until('the retry succeeds', () => snapshotsIn(later).length === 1)
  t.equal(snapshotsIn(shared).length, 2, 'a restart within the interval saves none')
})

t.test('a server saves no snapshot that would leave its disk nearly full', async t => {
  const directory = temporaryDirectory(t)
  mountSmallDisk(t, directory, '20m')
  const filler = path.join(directory, 'filler')
  fs.writeFileSync(filler, Buffer.alloc(19e6))
  const agent = await startAgent(t, { conf: { 'snapshots.json': { snapshots: { directory } } } })
  await untilFailing(agent, /must leave \d+ MB for the store/)
  t.strictSame(fs.readdirSync(directory), ['filler'])
  fs.rmSync(filler)
  await until('the retry succeeds', () => snapshotsIn(directory).length === 1)
})
