import fs from 'node:fs'
import t from 'tap'
import { readEncryptionKey } from '../../../src/lib/tls/index.js'
import { startCluster } from '../../support/cluster.js'
import { testKeys } from '../../support/identity.js'
import { until } from '../../support/until.js'

const encrypted = (encrypt: string) => ({ 'encrypt.json': { encrypt } })
const quick = { performance: { leave_drain_time: '0s' } }

t.test('the keyring rotates the key on running agents, and an agent with only the old key cannot join', async t => {
  const cluster = await startCluster(t, { servers: 1, clients: 1, conf: encrypted(testKeys.one) })
  const [server] = cluster.servers
  const [client] = cluster.clients
  if (server === undefined || client === undefined) throw new Error('no agents')
  const { one, other } = testKeys
  const { joinKey } = readEncryptionKey(one)
  const flags = [`-retry-join=${server.address}`]
  const joined = await (await cluster.add({ name: 'joined', role: 'client', flags, conf: encrypted(joinKey) })).start()
  await cluster.waitForMembers({ s1: 'alive', c1: 'alive', joined: 'alive' })
  const away = await (
    await cluster.add({ name: 'away', role: 'client', flags, conf: { ...encrypted(one), 'quick.json': quick } })
  ).start()
  await cluster.waitForMembers({ s1: 'alive', c1: 'alive', joined: 'alive', away: 'alive' })
  await away.stop()
  await cluster.waitForMembers({ s1: 'alive', c1: 'alive', joined: 'alive', away: 'left' }, [server])
  const keyring = async (...args: readonly string[]): Promise<string> => {
    const { code, out, err } = await client.cli('keyring', ...args)
    t.equal(code, 0, `${args[0] ?? ''} ${err}`)
    return out
  }
  t.equal(
    await keyring('-list'),
    `==> Gathering installed encryption keys...\n\nWAN:\n  ${one} [1/1]\n\ndc1 (LAN):\n  ${one} [3/3]\n`,
  )
  t.match(await client.cli('keyring', `-use=${other}`), {
    code: 1,
    err: /6 errors occurred:[^]*WAN error: 1\/1 nodes reported failure[^]*s1\.dc1: Requested key is not in the keyring/,
  })
  t.match(await client.cli('keyring', `-remove=${one}`), { err: /c1: Removing the primary key is not allowed/ })
  await keyring(`-install=${other}`)
  await keyring(`-use=${other}`)
  t.match(await keyring('-list-primary'), `dc1 (LAN):\n  ${other} [3/3]\n`)
  await client.put('/v1/kv/a', 'b')
  t.match(await client.cli('keyring', `-remove=${one}`), {
    code: 0,
    err: /^Warning: these agents are offline, and have missed this change: away\. If they lack the new key/,
  })
  t.notMatch(await keyring('-list'), one)
  t.equal(await (await joined.api('/v1/kv/a?raw')).text(), 'b')
  t.strictSame(
    JSON.parse(fs.readFileSync(`${joined.dataDir}/serf/local.keyring`, 'utf8')),
    [readEncryptionKey(other).joinKey],
    'an agent with a join key stores only join keys',
  )
  t.equal(fs.statSync(`${server.dataDir}/serf/local.keyring`).mode & 0o777, 0o600)
  await server.stop('SIGTERM')
  await server.start()
  await until('the client agent has reconnected', async () => (await joined.api('/v1/kv/a?raw')).status === 200)
  t.match(server.output, /using the keyring in the data directory and ignoring "encrypt"/)
  await away.start()
  await until('the agent logs the key mismatch and the keyring file', () =>
    /it has another encryption key \(09633f1e.*serf\/local\.keyring/.test(away.output),
  )
  await away.stop()
  fs.rmSync(`${away.dataDir}/serf/local.keyring`)
  away.write('encrypt.json', { encrypt: other })
  await away.start()
  await cluster.waitForMembers({ s1: 'alive', c1: 'alive', joined: 'alive', away: 'alive' })
  const late = await (await cluster.add({ name: 'late', role: 'client', flags, conf: encrypted(one) })).start()
  t.match(await late.cli('join', server.address), { code: 1, err: /it has another encryption key \(09633f1e/ })
})

t.test('an agent with a wrong key accepts the right one, and rejects a change once it is a member', async t => {
  const { one, other } = testKeys
  const cluster = await startCluster(t, { servers: 1, clients: 0, conf: encrypted(one) })
  const [server] = cluster.servers
  if (server === undefined) throw new Error('no server')
  const flags = [`-retry-join=${server.address}`]
  const client = await (await cluster.add({ name: 'c1', role: 'client', flags, conf: encrypted(other) })).start()
  await until('the join has failed', () => client.output.includes('it has another encryption key'))
  await client.stop()
  client.write('encrypt.json', { encrypt: one })
  await client.start()
  await cluster.waitForMembers({ s1: 'alive', c1: 'alive' })
  for (const agent of [client, server]) {
    agent.write('encrypt.json', { encrypt: other })
    await until('doctor warns of the restart', async () =>
      (await agent.cli('doctor')).out.includes('a restart would fail'),
    )
    await agent.stop()
    await t.rejects(agent.start())
    t.match(agent.output, /"encrypt" has changed to a key that is not in the keyring[^]*muster keyring -install/)
  }
})

t.test(
  'keyring -use is rejected while an agent lacks the new key, and a key rotation applies to all datacenters',
  async t => {
    const { one, other } = testKeys
    const near = await startCluster(t, { servers: 1, conf: encrypted(one) })
    const [server] = near.servers
    if (server === undefined) throw new Error('no server')
    const flags = ['-datacenter=dc2', `-retry-join-wan=${server.address}`, '-retry-interval-wan=1s']
    const far = await startCluster(t, { servers: 1, prefix: 'far-', flags, conf: encrypted(one) })
    const isOneWan = (): Promise<unknown> =>
      until('each datacenter is reachable through both servers', async () => {
        const names = await Promise.all(
          [server, ...far.servers].flatMap(agent =>
            ['dc1', 'dc2'].map(async dc => (await agent.api(`/v1/catalog/nodes?dc=${dc}`)).status),
          ),
        )
        return names.every(status => status === 200)
      })
    await isOneWan()
    const keyring = (flag: string) => server.cli('keyring', flag)
    t.match(await keyring(`-install=${other}`), { code: 0 })
    const join = [`-retry-join=${server.address}`]
    await (await near.add({ name: 'late', role: 'client', flags: join, conf: encrypted(one) })).start()
    await near.waitForMembers({ s1: 'alive', late: 'alive' })
    t.match(await keyring(`-use=${other}`), { code: 1, err: /late: Requested key is not in the keyring/ })
    t.match(await keyring('-list-primary'), { out: `WAN:\n  ${one} [2/2]\n` }, 'nothing has changed')
    for (const flag of [`-install=${other}`, `-use=${other}`, `-remove=${one}`])
      t.matchStrict(await keyring(flag), { code: 0, err: '' }, flag)
    t.match(await keyring('-list'), {
      out: `WAN:\n  ${other} [2/2]\n\ndc1 (LAN):\n  ${other} [2/2]\n\ndc2 (LAN):\n  ${other} [1/1]\n`,
    })
    await isOneWan()
  },
)
