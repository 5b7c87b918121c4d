import { randomBytes } from 'node:crypto'
import fs from 'node:fs'
import { Resolver } from 'node:dns/promises'
import t from 'tap'
import { readEncryptionKey } from '../../../src/lib/tls/index.js'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { startCluster } from '../../support/cluster.js'
import { testKeys } from '../../support/identity.js'
import { until } from '../../support/until.js'

/**
 * Starts continuous requests. Returns a function that stops them and resolves with the failures and the success count.
 */
function load(agent: ClusterAgent): () => Promise<{ readonly failures: readonly string[]; readonly done: number }> {
  const resolver = new Resolver({ timeout: 5000, tries: 1 })
  resolver.setServers([`${agent.address}:8600`])
  const failures: string[] = []
  let done = 0
  let ended = false
  const repeat = async (what: string, run: (number: number) => Promise<unknown>): Promise<void> => {
    for (let number = 0; !ended; number++) {
      await run(number).then(
        () => done++,
        (error: unknown) => failures.push(`${new Date().toISOString()} ${what}: ${String(error)}`),
      )
      await new Promise(resolve => setTimeout(resolve, 50))
    }
  }
  const running = [
    repeat('DNS', () => resolver.resolve4('web.service.consul')),
    repeat('write', number => agent.put('/v1/kv/load', String(number))),
    repeat('read', () => agent.get('/v1/kv/load?consistent')),
    repeat('blocked query', async () => {
      const index = (await agent.api('/v1/kv/quiet')).headers.get('x-consul-index') ?? ''
      return agent.get(`/v1/kv/quiet?index=${index}&wait=15s`)
    }),
  ]
  return async () => {
    ended = true
    await agent.put('/v1/kv/quiet')
    await Promise.all(running)
    return { failures, done }
  }
}

t.test('a three-server cluster rotates its encryption key without a failed lookup, read or write', async t => {
  // Long Raft timeouts, so that CPU starvation does not cause elections.
  const conf = { 'encrypt.json': { encrypt: testKeys.one }, 'raft.json': { performance: { raft_multiplier: 10 } } }
  const cluster = await startCluster(t, { servers: 3, clients: 1, conf })
  const [client] = cluster.clients
  if (client === undefined) throw new Error('no client')
  client.write('web.json', { service: { name: 'web', port: 80 } })
  await client.put('/v1/kv/quiet')
  await client.put('/v1/kv/load', '0')
  await until('web is in DNS', async () => (await client.dig('web.service.consul')).answer.length === 1)
  const arguments_ = (): readonly string[] =>
    cluster.servers.map(({ etcd: [pid] }) => fs.readFileSync(`/proc/${pid}/cmdline`, 'utf8'))
  await until('Raft is encrypted', () => arguments_().every(one => one.includes('advertise-peer-urls=https:')))
  const end = load(client)
  const { one, other } = testKeys
  for (const flag of [`-install=${other}`, `-use=${other}`, `-remove=${one}`])
    t.matchStrict(await client.cli('keyring', flag), { code: 0, err: '' }, flag)
  const { id } = readEncryptionKey(other)
  await until(
    'Raft trusts only the new key, on every server',
    () => arguments_().every(one => one.includes(`=trusted-${id}.pem`)),
    120_000,
  )
  const { failures, done } = await end()
  t.strictSame(failures, [], `${done} requests`)

  const third = randomBytes(32).toString('base64')
  await Promise.all(cluster.servers.map(server => server.stop()))
  await Promise.all(
    cluster.agents.map(async agent => {
      await agent.stop()
      fs.rmSync(`${agent.dataDir}/serf/local.keyring`)
      agent.write('encrypt.json', { encrypt: third })
      await agent.start()
    }),
  )
  await until('all agents use the key from their replaced configuration', async () => {
    const { code, out } = await client.cli('keyring', '-list')
    return code === 0 && out.includes(`${third} [4/4]`)
  })
  await until('writes succeed again', () => client.put('/v1/kv/load', 'x'))
})
