import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { flipBit, overwritePage } from '../../support/damaged-etcd.js'
import { until } from '../../support/until.js'
import { differences, etcdDataOf, untilDifference, untilValue } from './damaged-servers.js'
import {
  addMachine,
  addServer,
  asOperator,
  createJoinToken,
  instances,
  read,
  secured,
  startFirstServer,
  waitForInstances,
} from './enrolling-cluster.js'

const token = secured.acl.tokens.initial_management

const databaseOf = (server: ClusterAgent): string => path.join(etcdDataOf(server), 'member', 'snap', 'db')

const untilAddress = (agent: ClusterAgent, service: string, address: string): Promise<boolean> =>
  until(`${agent.name} answers ${address}`, async () =>
    (await agent.dig(`${service}.service.consul`)).answer[0]?.endsWith(` A ${address}`),
  )

const untilUnready = (server: ClusterAgent): Promise<boolean> =>
  until(`${server.name} reports its damage`, async () =>
    (await (await server.api('/v1/agent/ready?level=serving')).text()).includes('is damaged'),
  )

void t.test('a secured cluster finds and replaces the damaged etcd data of a server', async t => {
  const { cluster, server: first } = await startFirstServer(t)
  const second = await addServer(cluster, 's2', first)
  const third = await addServer(cluster, 's3', first)
  const servers = [first, second, third]
  await until('the key is written', async () => (await asOperator(first, 'kv put', 'db', 'primary-4')).code === 0)
  await untilValue(first, 'db', 'primary-4')

  const client = await (await addMachine(cluster, 'c1', { token: await createJoinToken(second) })).start()
  await waitForInstances(second, 'c1')
  const external = { Node: 'external', Address: '192.0.2.44', Service: { Service: 'db', Port: 5432 } }
  await second.put(`/v1/catalog/register?token=${token}`, external)
  await untilAddress(first, 'db', '192.0.2.44')
  const { NodeID } = (await read<{ Config: { NodeID: string } }>(first, '/v1/agent/self')).Config

  await t.test('a server with a flipped bit answers from the others, and is neither ready nor healthy', async t => {
    await first.stop()
    flipBit(etcdDataOf(first), 'primary-4')
    flipBit(etcdDataOf(first), '192.0.2.44')
    await first.start()
    await untilUnready(first)
    t.match(await untilDifference(first), { Severity: 'error', Subject: 's1' })
    t.equal((await first.api('/v1/agent/ready?level=started')).status, 200)
    for (const agent of [first, client]) {
      await untilValue(agent, 'db', 'primary-4')
      t.match(await asOperator(agent, 'kv get', '-stale', 'db'), { out: 'primary-4' })
      await untilAddress(agent, 'db', '192.0.2.44')
    }
    t.equal((await first.api('/v1/kv/db')).status, 403, 'a forwarded request gets no permissions from the server')
    await until('autopilot finds only s1 unhealthy', async () => {
      const { Servers } = await read<{ Servers: object }>(second, '/v1/operator/autopilot/state')
      const servers = Object.values(Servers) as { Name: string; Healthy: boolean }[]
      return servers.flatMap(({ Name, Healthy }) => (Healthy ? [] : Name)).join() === 's1'
    })
    t.match(await asOperator(second, 'operator raft transfer-leader', `-id=${NodeID}`), { code: 1, err: /is damaged/ })
    t.match(await asOperator(third, 'status'), { code: 2, out: /s1 has damaged data[^]*the etcd data of s1 differs/ })
    t.match(await asOperator(first, 'members'), { out: /c1 .* alive/ })
    first.write('denied.json', { service: { name: 'denied' } })
    first.write('cache.json', { service: { name: 'cache', port: 6379, token } })
    await until('its own services are synced', async () => (await instances(second, 'cache')).join() === 's1')
    t.strictSame(await instances(second, 'denied'), [], 'the sync gets no permissions from the server either')
  })

  await t.test('it remembers the damage, goes on voting, and gives up the leadership', async t => {
    // Only s1 and s2 have the last write, and s2 is down, so s1 wins the next election.
    await third.stop()
    await until('s1 and s2 write', async () => (await asOperator(first, 'kv put', 'other', '1')).code === 0)
    await Promise.all([first.crash(), second.crash()])
    await first.start()
    await untilUnready(first)
    t.notMatch((await first.dig('db.service.consul')).answer.join(), '192.0.2.45')
    await third.start()
    await until('s3 leads', async () => (await cluster.leader([first, third])) === third)
    await untilValue(first, 'other', '1')
    await second.start()
  })

  await t.test('the last server with undamaged data cannot leave, and stays a member', async t => {
    await until('s2 leaves', async () => !second.running || (await asOperator(second, 'leave')).code === 0)
    await until('s2 has exited', () => !second.running)
    t.match(await asOperator(third, 'leave'), { code: 1, err: /no other server to lead[^]*etcd-data-differs/ })
    await until('s3 is a member again', async () => /s3 .* alive/.test((await asOperator(first, 'members')).out))
    await until('s3 is in the WAN again', async () =>
      /s3.dc1 .* alive/.test((await asOperator(third, 'members', '-wan')).out),
    )
    t.match(await asOperator(third, 'status'), { out: /1 of 2 is healthy; one more failure stops writes/ })
    await second.start()
    t.match(await asOperator(second, 'join', `${third.address}`), { code: 0 })
    await until('s2 votes', async () => (await read<string[]>(third, '/v1/status/peers')).length === 3)
  })

  await t.test('the remedy works on the damaged server, and ends the problem on every server', async t => {
    const [, flag = ''] = /"muster operator raft remove-peer (\S+)"/.exec((await untilDifference(second)).Remedy) ?? []
    t.match(await asOperator(first, 'operator raft remove-peer', flag), { code: 0 })
    await until('s1 is ready', async () => (await first.api('/v1/agent/ready')).ok)
    t.match(await asOperator(first, 'kv get', '-stale', 'db'), { out: 'primary-4' })
    await untilAddress(first, 'db', '192.0.2.44')
    for (const server of servers)
      await until(`${server.name} lists no difference`, async () => (await differences(server)).length === 0)
    t.match(await asOperator(first, 'operator autopilot state', '-wait=1m'), { code: 0 })
  })

  await t.test('a running server learns of its damage from the comparison of another server', async t => {
    await asOperator(first, 'kv put', 'late', 'replica-4')
    await untilValue(third, 'late', 'replica-4')
    await until('etcd has flushed the key', () => fs.readFileSync(databaseOf(third)).includes('replica-4'))
    third.pause()
    flipBit(etcdDataOf(third), 'replica-4')
    third.resume()
    const index = (await third.api(`/v1/kv/late?token=${token}`)).headers.get('x-consul-index') ?? ''
    const isDropped = t.rejects(third.api(`/v1/kv/late?token=${token}&index=${index}`), /fetch failed/)
    await second.stop()
    await second.start()
    await untilUnready(third)
    await isDropped
    const [, flag = ''] = /"muster operator raft remove-peer (\S+)"/.exec((await untilDifference(third)).Remedy) ?? []
    t.match(await asOperator(second, 'operator raft remove-peer', flag), { code: 0 })
    await until('s3 is ready', async () => (await third.api('/v1/agent/ready')).ok)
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
