import { createServer } from 'node:https'
import { createServer as createTcpServer } from 'node:net'
import type { TLSSocket } from 'node:tls'
import t from 'tap'
import { kinds, type CheckTls } from '../../src/checks/index.js'
import { noTlsFiles } from '../../src/lib/net/certificates/tls-settings.js'
import { CertificateReloader } from '../../src/lib/tls/index.js'
import { testCertificate } from '../support/certificate.js'
import { listening } from '../support/listening.js'
import { context, plainTls } from './definition.js'

const certificates = new CertificateReloader(noTlsFiles)
const asAgent: CheckTls = { ...plainTls, context: () => certificates.context }

function check(port: number, tls: CheckTls) {
  const request = { url: `https://127.0.0.1:${port}/`, method: 'GET', header: {}, body: '', disableRedirects: false }
  const options = { interval: 10_000, timeout: 5000, tlsServerName: '', tlsSkipVerify: true }
  return kinds.http.run({ type: 'http', ...request, ...options }, context(100, tls))
}

void t.test('a check rejects a renegotiation', async t => {
  const options = { ...(await testCertificate('check.test')), maxVersion: 'TLSv1.2' } as const
  const server = createServer(options, ({ socket }, response) => {
    ;(socket as TLSSocket).renegotiate({ requestCert: true, rejectUnauthorized: false }, () => response.end())
  })
  const port = await listening(t, server)
  t.match(await check(port, plainTls), { status: 'passing' }, 'Node.js would renegotiate')
  t.match(await check(port, asAgent), { status: 'critical' })
})

void t.test('a check continues the handshake with a server that lacks secure renegotiation', async t => {
  // Node.js cannot play such a server, so this one closes after a TLS 1.2 ServerHello without extensions.
  const hello = Buffer.from(`160303002a020000260303${'01'.repeat(32)}00c02f00`, 'hex')
  const server = createTcpServer(socket => {
    socket.on('error', () => undefined).once('data', () => socket.end(hello))
  })
  const port = await listening(t, server)
  t.match(await check(port, plainTls), { output: /unsafe legacy renegotiation disabled/ })
  t.match(await check(port, asAgent), { output: /connection reset by peer/ })
})
