import { X509Certificate } from 'node:crypto'
import t from 'tap'
import { noTlsFiles } from '../../../src/lib/net/certificates/tls-settings.js'
import {
  AutoEncryptIdentity,
  CertificateReloader,
  createAgentCertificate,
  expiriesOf,
  readEncryptionKey,
} from '../../../src/lib/tls/index.js'
import { FakeClock } from '../../support/fake-clock.js'
import { testIdentity, testKeys } from '../../support/identity.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { testCa, writePem } from '../../support/test-ca.js'

const day = 86_400_000
const startOf = (pem: unknown): number => Date.parse(new X509Certificate(String(pem)).validFrom)

void t.test('an agent renews its certificate once after its clock is set back', async t => {
  const clock = new FakeClock()
  clock.jump(30 * day)
  const identity = testIdentity({ now: () => clock.now() })
  identity.options('agents')
  clock.jump(-30 * day)
  const renewed = identity.options('agents')
  t.ok(startOf(renewed.cert) < clock.now())
  t.equal(identity.options('agents'), renewed)
})

void t.test('an auto_encrypt certificate from a server whose clock was ahead is replaced within seconds', async t => {
  const clock = new FakeClock()
  const { servers, members } = readEncryptionKey(testKeys.one)
  const names = { node: 'c1', nodeId: 'a1', datacenter: 'dc1', addresses: [] }
  const offsets = [30 * day, 0]
  const identity = new AutoEncryptIdentity(() => {
    const issued = createAgentCertificate(members.issuer, names, clock.now() + (offsets.shift() ?? 0))
    return Promise.resolve({ ...issued, servers: servers.certificate, members: members.certificate })
  }, clock)
  await identity.prepare('s1')
  t.equal(identity.prepare('s1'), undefined, 'not for every connection')
  await clock.advance(5000)
  await identity.prepare('s1')
  t.ok(startOf(identity.options().cert) < clock.now())
  await clock.advance(5000)
  t.equal(identity.prepare('s1'), undefined, 'a valid one stays')
})

void t.test('CA files are read again after the clock is set back, because their trust depends on the time', async t => {
  const clock = new FakeClock()
  const { ca: caFile } = writePem(temporaryDirectory(t), { ca: testCa().ca })
  const reloader = new CertificateReloader({ ...noTlsFiles, caFile }, () => clock.now())
  const first = reloader.options
  clock.jump(-day)
  const second = reloader.options
  t.strictSame([second === first, reloader.options === second], [false, true])
})

void t.test('a certificate file that starts in the future is a problem', async t => {
  const { cert } = testCa().sign('c1', 5)
  const problemsAt = expiriesOf({ cert }, { caFile: '', certFile: 'c1.pem' })
  const codesAt = (offset: number) => problemsAt(startOf(cert) + offset).map(({ code }) => code)
  t.strictSame([codesAt(-day), codesAt(-1000), codesAt(0)], [['certificate-not-yet-valid'], [], []])
})
