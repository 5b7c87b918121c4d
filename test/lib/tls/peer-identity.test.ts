// How each kind of identity classifies a peer, given the result of the handshake.
import { X509Certificate } from 'node:crypto'
import type { TLSSocket } from 'node:tls'
import t from 'tap'
import { systemClock } from '../../../src/lib/async/clock.js'
import { errorCode } from '../../../src/lib/errors.js'
import { AutoEncryptIdentity } from '../../../src/lib/tls/auto-encrypt-identity.js'
import type { TlsPeer, Trusted } from '../../../src/lib/tls/cluster-identity.js'
import { readEncryptionKey } from '../../../src/lib/tls/encryption-key.js'
import { CertificateFileIdentity, type CertificateFileIdentityDeps } from '../../../src/lib/tls/file-identity.js'
import { readIssuer } from '../../../src/lib/tls/issuer.js'
import { testIdentity, testKeys } from '../../support/identity.js'
import { testCa } from '../../support/test-ca.js'

const ca = testCa()
const key = readEncryptionKey(testKeys.one)
const derived = (options: Parameters<typeof testIdentity>[0]) => String(testIdentity(options).options('agents').cert)
const certificates = {
  keyServer: derived({}),
  keyClient: derived({ kind: 'client' }),
  otherKey: derived({ keys: [testKeys.other] }),
  server: ca.sign('server.dc1.consul').cert,
  remote: ca.sign('server.dc2.consul').cert,
  client: ca.sign('client.dc1.consul').cert,
}
type Presented = keyof typeof certificates | undefined

const socketWith = (name: Presented, authorized = true): TLSSocket =>
  ({ authorized, getPeerX509Certificate: () => name && new X509Certificate(certificates[name]) }) as TLSSocket

/** The kind of the peer, with `?` if it is not proven, or the code of its rejection. */
function outcome(verify: () => TlsPeer | undefined): string | undefined {
  try {
    const peer = verify()
    return peer === undefined ? 'anonymous' : `${peer.kind}${peer.proven ? '' : '?'}`
  } catch (error) {
    return errorCode(error)
  }
}

type Flag = keyof CertificateFileIdentityDeps['rules'] | keyof CertificateFileIdentityDeps['autoEncrypt'] | 'key'

const fileIdentity = (...flags: readonly Flag[]): CertificateFileIdentity =>
  new CertificateFileIdentity({
    files: { options: { ca: [ca.ca] } },
    byKey: flags.includes('key') ? testIdentity() : undefined,
    rules: {
      verifyIncoming: flags.includes('verifyIncoming'),
      verifyOutgoing: flags.includes('verifyOutgoing'),
      verifyServerHostname: flags.includes('verifyServerHostname'),
    },
    autoEncrypt: { tls: flags.includes('tls'), allowTls: flags.includes('allowTls') },
    datacenter: 'dc1',
    domain: 'consul',
  })

void t.test('with a key, a peer needs a valid certificate that one of its CAs has signed directly', async t => {
  const byKey = testIdentity()
  const issued = { ...ca.sign('c1'), servers: key.servers.certificate, members: key.members.certificate }
  const byServer = new AutoEncryptIdentity(() => Promise.resolve(issued), systemClock)
  await byServer.prepare('s1')
  for (const identity of [byKey, byServer]) {
    const verify = (name: Presented, authorized = true) => {
      const socket = socketWith(name, authorized)
      return outcome(() => identity.verifyPeer(socket, socket.getPeerX509Certificate()))
    }
    t.strictSame([verify('keyServer'), verify('keyClient')], ['server', 'client'])
    for (const rejected of [verify('keyServer', false), verify('otherKey'), verify('server'), verify(undefined)])
      t.match(rejected, /^PEER_/)
  }
})

void t.test("the members' CA is trusted only where client agents are, and a join key makes no server", async t => {
  const identity = testIdentity()
  for (const trusted of ['servers', 'remote-servers'] as const)
    t.strictSame(identity.options(trusted).ca, [key.servers.certificate])
  t.strictSame(identity.options('agents').ca, [key.servers.certificate, key.members.certificate])
  t.throws(() => testIdentity({ keys: [key.joinKey] }).options('servers'), /a server cannot use a join key/)
})

void t.test('with certificate files, each setting requires TLS in its direction', async t => {
  const directions = (...flags: readonly Flag[]) => {
    const { verifyIncoming, verifyOutgoing } = fileIdentity(...flags)
    return [verifyIncoming, verifyOutgoing]
  }
  t.strictSame(directions(), [false, false])
  t.strictSame(directions('key'), [true, true])
  t.strictSame(directions('verifyIncoming'), [true, false])
  for (const flag of ['verifyOutgoing', 'verifyServerHostname', 'tls'] as const)
    t.strictSame(directions(flag), [false, true], flag)
})

void t.test('with certificate files, the settings decide who is accepted, and who counts as a server', async t => {
  const strict = ['verifyIncoming', 'verifyServerHostname'] as const
  const cases: readonly (readonly [readonly Flag[], Presented, Trusted, 'caller' | 'called', string])[] = [
    [[], undefined, 'agents', 'caller', 'anonymous'],
    [strict, undefined, 'agents', 'caller', 'PEER_NO_CERTIFICATE'],
    [[...strict, 'allowTls'], undefined, 'agents', 'caller', 'no-certificate'],
    [[...strict, 'allowTls'], undefined, 'agents', 'called', 'PEER_NO_CERTIFICATE'],
    [[...strict, 'allowTls'], undefined, 'remote-servers', 'caller', 'PEER_NO_CERTIFICATE'],
    [['verifyIncoming'], 'server', 'servers', 'called', 'server?'],
    [['verifyServerHostname'], 'client', 'agents', 'caller', 'server?'],
    [['verifyServerHostname'], 'client', 'servers', 'called', 'PEER_CLIENT'],
    [strict, 'server', 'servers', 'called', 'server'],
    [strict, 'client', 'agents', 'caller', 'client'],
    [strict, 'client', 'remote-servers', 'caller', 'PEER_CLIENT'],
    [strict, 'remote', 'remote-servers', 'caller', 'server'],
    [strict, 'remote', 'servers', 'called', 'PEER_CLIENT'],
    [['key'], 'keyServer', 'servers', 'called', 'server'],
    [['key', ...strict], 'keyServer', 'servers', 'called', 'PEER_KEY_ALONE'],
    [['key', ...strict], 'keyServer', 'agents', 'called', 'client'],
    [['key', ...strict], 'keyServer', 'agents', 'caller', 'PEER_KEY_ALONE'],
    [['key', ...strict, 'allowTls'], 'keyServer', 'agents', 'caller', 'client'],
    [['key', ...strict, 'tls'], 'keyServer', 'agents', 'caller', 'client'],
    [['key', ...strict, 'allowTls'], 'keyServer', 'remote-servers', 'caller', 'PEER_KEY_ALONE'],
  ]
  for (const [flags, presented, trusted, side, expected] of cases) {
    const found = outcome(() => fileIdentity(...flags).peerOf(socketWith(presented), trusted, side))
    t.equal(found, expected, JSON.stringify([flags, presented, trusted, side]))
  }
  const untrusted = outcome(() => fileIdentity().peerOf(socketWith('server', false), 'agents', 'caller'))
  t.equal(untrusted, 'PEER_STRANGER')
})

void t.test('only a CA certificate with its own key can issue certificates', async t => {
  const leaf = ca.sign('leaf')
  t.throws(() => readIssuer(leaf.cert, leaf.key), /is not a CA certificate/)
  t.throws(() => readIssuer(ca.ca, leaf.key), /does not match/)
})
