import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import fs from 'node:fs'
import http from 'node:http'
import type { AddressInfo } from 'node:net'
import path from 'node:path'
import t, { type Test } from 'tap'
import type { PeerSecurity } from '../../../../src/store/etcd/supervisor/index.js'
import type { PeerKeys } from '../../../../src/store/etcd/supervisor/options.js'
import { readEncryptionKey } from '../../../../src/lib/tls/index.js'
import { until } from '../../../support/until.js'
import { identityBy, livingPid, addLearner, openChild, raftPort, type Child } from './support/child.js'

const newKey = (): string => randomBytes(32).toString('base64')
const raftOf = ({ address }: Child): string => `${address}:${raftPort}`

/** Starts two voters with certificates derived from `keys`. `use` replaces the keyring of both. */
async function pair(t: Test, keys: readonly string[], verifyOutgoing = true) {
  const identities = ['n1', 'n2'].map(name => identityBy(name, keys, verifyOutgoing))
  const [one, two] = identities
  const first = await openChild(t, { name: 'n1', ...(one && { identity: one }) })
  await first.process.start({ how: 'bootstrap' })
  const { second, id } = await addLearner(t, first, undefined, 'n2', two)
  await until('the learner is promoted', () => first.process.admin.promote(id).then(() => true))
  const use = (next: readonly string[], encrypted: boolean): void => {
    for (const { keyring } of identities)
      Object.assign(keyring, { keys: next.map(readEncryptionKey), verifyOutgoing: encrypted } satisfies PeerKeys)
  }
  return { members: [first, second] as const, use }
}

/** Switches one member to its target TLS settings, and waits until both members have a leader again. */
async function change(members: readonly Child[], at: number, next?: Partial<PeerSecurity>): Promise<void> {
  const member = members[at]?.process
  if (member === undefined) throw new Error('no such member')
  await until('there is a leader', async () => (await member.admin.status()).leader !== '')
  await until('the member applies the TLS settings', () =>
    member.changePeerSecurity({ ...member.security.target, ...next }).then(
      () => true,
      () => false,
    ),
  )
  await until('both members have a leader and the current peer URLs', async () => {
    const seen = await Promise.all(
      members.map(async ({ process }) => ({
        led: process.state === 'running' && (await process.admin.status()).leader !== '',
        urls: (await process.admin.members(true)).flatMap(({ peerUrls }) => peerUrls).sort(),
      })),
    ).catch(() => [])
    const urls = members.map(({ process }) => process.peerUrl).sort()
    return seen.length > 0 && seen.every(one => one.led && one.urls.join() === urls.join())
  })
}

void t.test('etcd members with the same encryption key use TLS, and reject peers with another key or none', async t => {
  const key = newKey()
  const { members } = await pair(t, [key])
  const [first] = members
  t.match(first.process.peerUrl, /^https:/)
  t.equal(fs.statSync(path.join(first.directory, 'own.pem')).mode & 0o777, 0o600)
  const canReach = async (keys: readonly string[]): Promise<boolean> => {
    const other = await openChild(t, { name: 'n3', ...(keys.length > 0 && { identity: identityBy('n3', keys) }) })
    await other.process.start({ how: 'bootstrap' })
    return other.process.isPeerReachable(raftOf(first))
  }
  t.ok(await canReach([key]))
  t.notOk(await canReach([newKey()]), 'another key')
  t.notOk(await canReach([]), 'no key')
  // Not every etcd version logs a peer that disconnects during the handshake, as the peer with another key does.
  await until('the rejection is logged', () =>
    first.log.lines.some(({ message }) => message.startsWith('rejected connection')),
  )

  const impostor = http.createServer((_request, response) => response.end('[]')).listen(0, '127.0.0.1')
  t.teardown(() => impostor.close())
  await once(impostor, 'listening')
  const { port } = impostor.address() as AddressInfo
  t.notOk(
    await first.process.isPeerReachable(`127.0.0.1:${port}`),
    'a server that responds in plaintext does not count as a member',
  )
})

void t.test('etcd members switch from plaintext to TLS and back, one at a time', async t => {
  const key = newKey()
  const { members, use } = await pair(t, [key], false)
  t.match(
    members.map(({ process }) => process.peerUrl),
    [/^http:/, /^http:/],
  )
  use([key], true)
  for (const at of [0, 1]) await change(members, at)
  t.match(
    members.map(({ process }) => process.peerUrl),
    [/^https:/, /^https:/],
  )
  const [first, second] = members
  await second.process.stop()
  await second.process.start({ how: 'restart' })
  await until('the restarted etcd has a leader', async () => (await second.process.admin.status()).leader !== '')
  use([], false)
  for (const at of [0, 1]) await change(members, at)
  t.match(
    members.map(({ process }) => process.peerUrl),
    [/^http:/, /^http:/],
  )
  t.ok(await first.process.isPeerReachable(raftOf(second)))
})

void t.test('etcd members rotate their encryption key, and load its certificate without a restart', async t => {
  const previous = newKey()
  const next = newKey()
  const { members, use } = await pair(t, [previous])
  const ids = [previous, next].map(key => readEncryptionKey(key).id)
  use([previous, next], true)
  for (const at of [0, 1]) await change(members, at)
  use([next, previous], true)
  const before = members.map(({ directory }) => livingPid(directory))
  for (const { process } of members) await process.changePeerSecurity(process.security.target)
  t.strictSame(
    members.map(({ directory }) => livingPid(directory)),
    before,
    'etcd loads the new certificate without a restart',
  )
  use([next], true)
  for (const at of [0, 1]) await change(members, at)
  for (const { process } of members)
    t.strictSame(process.security.current, { encrypted: true, trustedKeys: [ids[1]], signingKey: ids[1] })
})
