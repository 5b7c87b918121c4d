import fs from 'node:fs'
import { createServer } from 'node:https'
import path from 'node:path'
import t from 'tap'
import { kinds } from '../../src/checks/index.js'
import { noTlsFiles } from '../../src/lib/net/certificates/tls-settings.js'
import { CertificateReloader } from '../../src/lib/tls/index.js'
import { listening } from '../support/listening.js'
import { run } from '../support/run.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { context } from './definition.js'

for (const [bits, status] of [
  [1024, 'passing'],
  [768, 'critical'],
] as const)
  void t.test(`the check of a service with a trusted RSA key of ${bits} bits is ${status}`, async t => {
    const folder = temporaryDirectory(t)
    const keyFile = path.join(folder, 'key.pem')
    const caFile = path.join(folder, 'cert.pem')
    const subject = ['-subj', '/CN=check.test', '-addext', 'subjectAltName=IP:127.0.0.1']
    await run('openssl', [
      'req',
      '-x509',
      '-newkey',
      `rsa:${bits}`,
      '-nodes',
      '-keyout',
      keyFile,
      '-out',
      caFile,
      ...subject,
    ])
    const pair = { key: fs.readFileSync(keyFile), cert: fs.readFileSync(caFile) }
    const port = await listening(
      t,
      createServer({ ...pair, ciphers: 'DEFAULT:@SECLEVEL=0' }, (_, response) => response.end()),
    )
    const certificates = new CertificateReloader({ ...noTlsFiles, caFile })
    const request = { url: `https://127.0.0.1:${port}/`, method: 'GET', header: {}, body: '', disableRedirects: false }
    const options = { interval: 60_000, timeout: 60_000, tlsServerName: '', tlsSkipVerify: false }
    const tls = { context: () => certificates.context, trustedCas: () => [], serverName: () => '' }
    t.match(await kinds.http.run({ type: 'http', ...request, ...options }, context(100, tls)), { status })
  })
