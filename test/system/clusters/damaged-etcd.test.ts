import t from 'tap'
import { flipBit, overwritePage } from '../../support/damaged-etcd.js'
import { until } from '../../support/until.js'
import { differences, etcdDataOf, untilDifference, untilValue } from './damaged-servers.js'
import { addServer, asOperator, read, startFirstServer } from './enrolling-cluster.js'

void t.test('a secured cluster finds and replaces the damaged etcd data of a server', async t => {
  const { cluster, server: first } = await startFirstServer(t)
  const second = await addServer(cluster, 's2', first)
  const third = await addServer(cluster, 's3', first)
  const servers = [first, second, third]
  await until('the key is written', async () => (await asOperator(first, 'kv put', 'db', 'primary-4')).code === 0)
  await untilValue(first, 'db', 'primary-4')

  await t.test('a flipped bit is an error that names the server, even if that server leads', async t => {
    await first.stop()
    flipBit(etcdDataOf(first), 'primary-4')
    await first.start()
    t.match(await untilDifference(first), { Severity: 'error', Subject: 's1', Remedy: /stop the agent on s1/ })
    const { Config } = await read<{ Config: { NodeID: string } }>(first, '/v1/agent/self')
    await until('s1 leads', async () => {
      if ((await cluster.leader(servers)) === first) return true
      await asOperator(second, 'operator raft transfer-leader', `-id=${Config.NodeID}`)
      return false
    })

    await second.stop()
    await second.start()
    t.match(await untilDifference(second), { Subject: 's1' }, 'another server finds it after its own start')
    t.match(await asOperator(third, 'status'), { code: 2, out: /the etcd data of s1 differs/ })
    t.match(await asOperator(third, 'kv put', 'other', '1'), { code: 0 }, 'no alarm blocks writes')
    t.match(await asOperator(first, 'kv get', 'db'), { out: 'primary-5' }, 'the data of s1 is not replaced')
  })

  await t.test('the steps of the remedy end the problem on every server', async t => {
    const [, flag = ''] = /"muster operator raft remove-peer (\S+)"/.exec((await untilDifference(second)).Remedy) ?? []
    await first.stop()
    t.match(await asOperator(second, 'operator raft remove-peer', flag), { code: 0 })
    await first.start()
    await untilValue(first, 'db', 'primary-4')
    for (const server of servers)
      await until(`${server.name} lists no difference`, async () => (await differences(server)).length === 0)
    await until('s1 votes', async () => (await third.get<string[]>('/v1/status/peers')).length === 3)
  })

  await t.test('a damaged server that is removed while it runs serves the right value again', async t => {
    await third.stop()
    flipBit(etcdDataOf(third), 'primary-4')
    await third.start()
    const [, flag = ''] = /"muster operator raft remove-peer (\S+)"/.exec((await untilDifference(third)).Remedy) ?? []
    await untilValue(third, 'db', 'primary-5')
    t.match(await asOperator(second, 'operator raft remove-peer', flag), { code: 0 })
    await untilValue(third, 'db', 'primary-4')
    await until('s3 votes', async () => (await second.get<string[]>('/v1/status/peers')).length === 3)
  })

  await t.test('a server with a damaged page moves its data aside and rejoins', async t => {
    await third.stop()
    await until('the others write', async () => (await asOperator(first, 'kv put', 'other', '2')).code === 0)
    overwritePage(etcdDataOf(third), 'primary-4')
    await third.start()
    await untilValue(third, 'db', 'primary-4')
    t.match(third.output, 'its data is damaged')
  })
})
