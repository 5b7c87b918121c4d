import { generateKeyPairSync } from 'node:crypto'
import t from 'tap'
import { tlsFileFindings } from '../../../src/config/tls-file-findings.js'
import { noTlsFiles, tlsVersions } from '../../../src/lib/net/certificates/tls-settings.js'
import { CertificateReloader, createCertificate, readTlsFiles } from '../../../src/lib/tls/index.js'
import { settingsWith } from '../../http/support/settings.js'
import { testCa, writePem } from '../../support/test-ca.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

/** Every supported Node.js version parses an RSA key of 512 bits, and none accepts it for TLS. */
const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 512 })
const weak = {
  key: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
  cert: createCertificate({
    kind: 'end',
    commonName: 'weak',
    key: privateKey,
    serial: Buffer.from([1]),
    notBefore: Date.now(),
    notAfter: Date.now() + 86_400_000,
  }),
}
const good = testCa().sign('a.test')
const rejected = /OpenSSL rejects the certificate in .*cert\.pem: .*key too small/

function write(folder: string, pair: typeof weak) {
  const { cert: certFile, key: keyFile } = writePem(folder, pair)
  return { ...noTlsFiles, certFile, keyFile }
}

for (const [what, pair] of [
  ['certificate', weak],
  ['intermediate certificate', { ...good, cert: good.cert + weak.cert }],
] as const)
  void t.test(`a 512-bit RSA ${what} is rejected when it is loaded, validated or reloaded`, async t => {
    const folder = temporaryDirectory(t)
    const reloader = new CertificateReloader(write(folder, good))
    const files = write(folder, pair)
    t.throws(() => readTlsFiles(files), { code: 'TLS_CERT_FILE', message: rejected })
    t.match(reloader.reloadIfChanged(), { code: 'TLS_CERT_FILE', message: rejected })
    t.equal(reloader.options.cert, good.cert, 'the previous certificate stays in use')
    const settings = settingsWith()
    const tls = { ...settings.tls, internalRpc: { ...settings.tls.internalRpc, ...files } }
    t.match(
      tlsFileFindings({ ...settings, tls }, () => undefined, []),
      [{ severity: 'error', key: 'cert_file', message: rejected }],
    )
  })

void t.test('a 512-bit RSA certificate still loads if the minimum TLS version is set to 1.0', async t => {
  const files = { ...write(temporaryDirectory(t), weak), tlsMinVersion: tlsVersions.tls10 }
  t.equal(new CertificateReloader(files).options.cert, weak.cert)
  const settings = settingsWith()
  const tls = { ...settings.tls, https: { ...settings.tls.https, ...files } }
  t.strictSame(
    tlsFileFindings({ ...settings, tls }, () => undefined, []),
    [],
  )
})
