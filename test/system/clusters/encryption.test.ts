import fs from 'node:fs'
import t from 'tap'
import { systemClock } from '../../../src/lib/async/clock.js'
import { MusterError } from '../../../src/lib/errors.js'
import { createRpcClient } from '../../../src/cluster/rpc/index.js'
import { readEncryptionKey } from '../../../src/lib/tls/index.js'
import { newCluster, startCluster } from '../../support/cluster.js'
import { testIdentity, testKeys } from '../../support/identity.js'
import { rpcMethodNames } from '../../support/rpc-method-names.js'
import { until } from '../../support/until.js'

const encrypted = (encrypt: string) => ({ 'encrypt.json': { encrypt } })

t.test(
  'agents with the encryption key, or the client-only join key derived from it, form a cluster; others cannot',
  async t => {
    const cluster = newCluster(t)
    const server = await (
      await cluster.add({ name: 's1', role: 'server', expect: 1, conf: encrypted(testKeys.one) })
    ).start()
    const join = (to: string) => ({ role: 'client', flags: [`-retry-join=${to}`] }) as const
    const { joinKey } = readEncryptionKey(testKeys.one)
    const full = await (
      await cluster.add({ name: 'full', ...join(server.address), conf: encrypted(testKeys.one) })
    ).start()
    const joined = await (
      await cluster.add({ name: 'joined', ...join(full.address), conf: encrypted(joinKey) })
    ).start()
    await cluster.waitForMembers({ s1: 'alive', full: 'alive', joined: 'alive' })
    await joined.put('/v1/kv/a', 'b')
    t.equal(await (await full.api('/v1/kv/a?raw')).text(), 'b')
    joined.write('web.json', { service: { name: 'web', port: 80 } })
    await until('every agent has the service in DNS', async () =>
      (await Promise.all(cluster.agents.map(agent => agent.dig('web.service.consul')))).every(
        ({ answer }) => answer.length === 1,
      ),
    )
    t.match((await server.cli('info')).out, /encrypted = true/)
    t.match(server.output, /Encrypt: Gossip: true, TLS-Outgoing: false/)

    const other = await (
      await cluster.add({ name: 'other', ...join(server.address), conf: encrypted(testKeys.other) })
    ).start()
    const none = await (await cluster.add({ name: 'none', ...join(server.address) })).start()
    await until('the server logs both rejections', () =>
      ['it has another encryption key (09633f1e', 'it does not encrypt'].every(reason =>
        server.output.includes(reason),
      ),
    )
    await until('the agent logs the rejection', () => other.output.includes('it has another encryption key (75a3283d'))
    t.match(await other.cli('join', server.address), { code: 1, err: /it has another encryption key/ })
    t.match(await none.cli('join', server.address), { code: 1, err: /both need the same "encrypt"/ })
    t.equal((await server.get<unknown[]>('/v1/agent/members')).length, 3)
    for (const agent of cluster.agents)
      for (const secret of [testKeys.one, testKeys.other, joinKey]) t.notOk(agent.output.includes(secret))
  },
)

const serverOnlyMethods = [
  ...['changes/inventory', 'changes/read', 'fleet/reports'],
  ...['keyring/change', 'keyring/datacenter', 'keyring/list', 'member/investigate'],
  ...['node/manifest', 'node/protected'],
  ...['reads/current', 'reads/follow', 'refusals/list'],
  ...['servers/check-ports', 'servers/compare-hashes', 'servers/compare-log'],
  ...['enter', 'entering', 'gone', 'hash', 'health', 'meant', 'members', 'move-leader'].map(name => `servers/${name}`),
  ...['promise', 'readdress', 'recovery', 'remove', 'secure', 'security', 'status'].map(name => `servers/${name}`),
  ...['session/renew', 'wan/hello', 'wan/leave', 'wan/ping', 'wan/query'],
]

/** Returns the RPC methods that a server denies to a caller with a join key. */
async function methodsDeniedToClients(address: string): Promise<readonly string[]> {
  const identity = testIdentity({ keys: [readEncryptionKey(testKeys.one).joinKey], kind: 'client' })
  const client = createRpcClient({ clock: systemClock, secured: { identity, trusted: 'servers' } })
  const denied: string[] = []
  // view/entries is a stream that never ends.
  for (const name of rpcMethodNames().filter(name => name !== 'view/entries')) {
    const code = await client.call(address, name, {}).then(
      () => '',
      (error: unknown) => (error instanceof MusterError ? error.code : ''),
    )
    if (code === 'CLUSTER_SERVERS_ONLY') denied.push(name)
  }
  client.close()
  return denied
}

t.test(
  'an agent with the client-only join key cannot call server-only RPCs, and Raft traffic is encrypted',
  async t => {
    const conf = { ...encrypted(testKeys.one), 'acl.json': { acl: { enabled: true } } }
    const cluster = await startCluster(t, { servers: 2, conf })
    const [server] = cluster.servers
    if (server === undefined) throw new Error('no server')
    t.strictSame(await methodsDeniedToClients(`${server.address}:8301`), serverOnlyMethods)
    await until('Raft is encrypted', () =>
      cluster.servers.every(({ etcd: [pid] }) =>
        fs.readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes('advertise-peer-urls=https:'),
      ),
    )
  },
)
