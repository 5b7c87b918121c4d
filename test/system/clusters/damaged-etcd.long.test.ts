import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { afterRound, initialComparison } from '../../../src/cluster/hashes/compare-hashes.js'
import { EtcdHasher, openEtcdAdmin, revision } from '../../../src/store/index.js'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { newCluster, startCluster } from '../../support/cluster.js'
import { flipBit, overwritePage } from '../../support/damaged-etcd.js'
import { twoEtcdVersions } from '../../support/other-etcd.js'
import { newRandom } from '../../support/seeded.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'
import { differences, etcdDataOf, untilDifference, untilValue } from './damaged-servers.js'

const connectionOf = (server: ClusterAgent) => ({ endpoints: [`unix://${server.dataDir}/etcd/client:0`] })

void t.test('two servers that differ are both named, and the steps of the remedy replace one copy', async t => {
  const [intact, damaged] = (await startCluster(t, { servers: 2 })).servers
  if (intact === undefined || damaged === undefined) throw new Error('no servers')
  await intact.put('/v1/kv/db', 'primary-4')
  await untilValue(damaged, 'db', 'primary-4')
  await damaged.stop()
  flipBit(etcdDataOf(damaged), 'primary-4')
  await damaged.start()
  t.match(await untilDifference(damaged), { Subject: 's1, s2', Remedy: /raft\/peers\.json/ })
  t.not((await intact.cli('kv', 'export')).out, (await damaged.cli('kv', 'export')).out)

  await Promise.all([intact.stop(), damaged.stop()])
  fs.mkdirSync(path.join(intact.dataDir, 'raft'), { recursive: true })
  fs.writeFileSync(path.join(intact.dataDir, 'raft', 'peers.json'), JSON.stringify([`${intact.address}:8300`]))
  await intact.start()
  await damaged.start()
  await untilValue(damaged, 'db', 'primary-4')
  await until('both vote', async () => (await intact.get<string[]>('/v1/status/peers')).length === 2)
  t.strictSame([await differences(intact), await differences(damaged)], [[], []])
})

void t.test('a cluster with two versions of etcd reports only real damage', async t => {
  const versions = await twoEtcdVersions()
  if (versions === undefined) {
    t.pass('needs a second version of etcd', { skip: 'set OTHER_ETCD' })
    return
  }
  const cluster = newCluster(t)
  const add = async (number: number, program: string): Promise<ClusterAgent> => {
    // The lowest node ID bootstraps the cluster, which needs the older etcd.
    const flags = [
      `-node-id=00000000-0000-4000-8000-00000000000${number}`,
      '-log-level=debug',
      ...cluster.servers.map(({ address }) => `-retry-join=${address}`),
    ]
    const conf = { 'etcd.json': { store: { etcd: { program } } } }
    return (await cluster.add({ name: `s${number}`, role: 'server', expect: 3, flags, conf })).start()
  }
  const [older, newer] = versions
  const servers = [await add(1, older.program), await add(2, older.program), await add(3, newer.program)] as const
  const [first, second, third] = servers
  await until('all vote', async () => (await first.get<string[]>('/v1/status/peers')).length === 3)

  await t.test('the hashes are equal under load, across compactions, restores and restarts', async t => {
    const hashers = servers.map(server => ({
      voter: { id: server.name, node: server.name },
      hasher: new EtcdHasher(connectionOf(server)),
    }))
    const admin = openEtcdAdmin(connectionOf(first))
    const random = newRandom()
    const snapshot = path.join(temporaryDirectory(t), 'backup.snap')
    const counts = { rounds: 0, complete: 0, different: 0, writes: 0, compactions: 0 }
    const state = { isRunning: true }
    // Requests fail while a server restarts, and if their revision has been compacted.
    const repeat = async (step: () => Promise<void>): Promise<void> => {
      while (state.isRunning) await step().catch(() => first.api('/v1/status/leader'))
    }
    const write = async (): Promise<void> => {
      const target = `/v1/kv/load/${Math.floor(random() * 200)}`
      await (
        await first.api(target, random() < 0.4 ? { method: 'DELETE' } : { method: 'PUT', body: `${random()}` })
      ).text()
      if (++counts.writes % 100 !== 0) return
      await admin.compact(revision((await admin.status()).revision - Math.floor(random() * 3)))
      counts.compactions++
    }
    const compare = async (): Promise<void> => {
      const at = (await admin.status()).revision
      const hashes = await Promise.all(
        hashers.map(async ({ voter, hasher }) => ({ voter, ...(await hasher.hashAt(at)) })),
      )
      const result = afterRound(initialComparison, { voters: hashers.map(({ voter }) => voter), hashes })
      counts.rounds++
      if (result.incompleteRounds === 0) counts.complete++
      if (result.difference !== undefined) counts.different++
    }
    const loops = [compare, write, write, write, write].map(repeat)
    try {
      for (const server of [second, third, second, third]) {
        t.match(await first.cli('snapshot', 'save', snapshot), { code: 0 })
        await server.stop()
        const logged = server.output.length
        await server.start()
        await until(`${server.name} compares`, () => /compared the servers.*hashes=3/.test(server.output.slice(logged)))
        t.match(await first.cli('snapshot', 'restore', snapshot), { code: 0 })
        const goal = counts.complete + 200
        await until('more rounds are complete', () => counts.complete >= goal)
      }
    } finally {
      state.isRunning = false
      await Promise.all(loops)
      admin.close()
      for (const { hasher } of hashers) hasher.close()
    }
    t.comment(JSON.stringify(counts))
    t.equal(counts.different, 0)
    for (const server of servers) t.notMatch(server.output, "the servers' etcd data differs")
  })

  await t.test('a flipped bit in the newer etcd is found, and its damaged page is repaired', async t => {
    await first.put('/v1/kv/db', 'primary-4')
    await untilValue(third, 'db', 'primary-4')
    await third.stop()
    flipBit(etcdDataOf(third), 'primary-4')
    await third.start()
    t.match(await untilDifference(third), { Subject: 's3' })

    await third.stop()
    await until('the others write', () => first.put('/v1/kv/other', '1'))
    overwritePage(etcdDataOf(third), 'primary-5')
    await third.start()
    // Until it is ready, the server forwards requests.
    await until('s3 is ready', async () => (await third.api('/v1/agent/ready')).ok)
    t.match(await third.cli('kv', 'get', '-stale', 'db'), { out: 'primary-4' })
    t.strictSame(await differences(third), [])
  })
})
