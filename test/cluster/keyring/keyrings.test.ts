import t from 'tap'
import { changeKeyring, listKeys } from '../../../src/cluster/keyring/keyring-handlers.js'
import type { KeyChange } from '../../../src/cluster/keyring/keyring-messages.js'
import { Keyrings, type KeyringsDeps } from '../../../src/cluster/keyring/keyrings.js'
import { readEncryptionKey } from '../../../src/lib/tls/index.js'
import { FakeClock } from '../../support/fake-clock.js'
import { testIdentity, testKeys } from '../../support/identity.js'
import { agentInfo, fakeRpcServer, pass, serverInfo } from '../membership/samples.js'

const { one, other } = testKeys
const self = serverInfo('s1', 'a')
const client = agentInfo('c1', 'c')

/** A server with these keys, and a client agent that has the first one. */
function openCluster(keys: readonly string[], verifyOutgoing = true) {
  const { keyring } = testIdentity({ keys })
  const { keyring: ofClient } = testIdentity({ keys: keys.slice(0, 1) })
  const sent: unknown[] = []
  const call = (_address: string, _method: string, change: KeyChange | undefined): Promise<unknown> => {
    sent.push(change)
    if (change !== undefined) changeKeyring(ofClient, change)
    return Promise.resolve({ keys: listKeys(ofClient) })
  }
  const clock = new FakeClock()
  const deps = {
    keyring,
    verifyOutgoing,
    hasRaft: true,
    self: () => self,
    members: () => [self, client].map(info => ({ ...info, port: 8301, status: 'alive' })),
    servers: () => [self],
    wan: { datacenters: () => ['dc1'] },
    server: fakeRpcServer().server,
    agentRpc: { call },
    client: { call: () => Promise.reject(new Error('its etcd does not respond')) },
    clock,
  }
  return { keyring, sent, clock, keyrings: new Keyrings(deps as unknown as KeyringsDeps) }
}

void t.test('a client agent is sent only the join key of a new key', async t => {
  const { keyrings, sent } = openCluster([one])
  await keyrings.change('install', other)
  t.strictSame(sent, [{ change: 'install', key: readEncryptionKey(other).joinKey }])
})

void t.test('no agent starts using a key that another one lacks', async t => {
  const { keyrings, keyring } = openCluster([one, other])
  await t.rejects(keyrings.change('use', other), /not in the keyring/)
  t.equal(keyring.keys[0].text, one)
})

void t.test('keys are neither listed nor sent over plaintext', async t => {
  const { keyrings, sent } = openCluster([one], false)
  await t.rejects(keyrings.list(true), { code: 'KEYRING_CLEAR' })
  await t.rejects(keyrings.change('install', other), { code: 'KEYRING_CLEAR' })
  t.strictSame(sent, [])
})

void t.test("a key is not removed while a server's etcd may still use it", async t => {
  const { keyrings, keyring, clock } = openCluster([one, other])
  await Promise.all([
    t.rejects(keyrings.change('remove', other), /not switched to the primary key/),
    pass(clock, 181_000),
  ])
  t.equal(keyring.keys.length, 2)
})
