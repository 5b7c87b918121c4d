import fs from 'node:fs'
import net from 'node:net'
import path from 'node:path'
import { connect, type PeerCertificate } from 'node:tls'
import t from 'tap'
import { seconds } from '../../src/lib/time/duration.js'
import { testCa, writePem } from '../support/test-ca.js'
import { run } from '../support/run.js'
import { until } from '../support/until.js'
import { leader, serveSecurely } from './support/serve-securely.js'

/** Returns the certificate that the server presents to a new connection. */
const shown = (port: number, ca: string): Promise<PeerCertificate> =>
  new Promise((resolve, reject) => {
    const socket = connect({ port, host: '127.0.0.1', ca }, () => {
      resolve(socket.getPeerCertificate())
      socket.destroy()
    })
    socket.on('error', reject)
  })

/** Sends bytes, and returns all that the server sends until it closes the connection. */
const responseTo = (port: number, bytes: string): Promise<string> =>
  new Promise(resolve => {
    let response = ''
    const socket = net.connect(port, '127.0.0.1', () => socket.write(bytes))
    socket.on('data', data => (response += data.toString()))
    socket.on('error', () => undefined)
    socket.on('close', () => {
      resolve(response)
    })
  })

void t.test('curl and openssl can connect to the HTTPS API', async t => {
  const { server, secure, curl, folder, port } = await serveSecurely(t)
  t.match(
    server.addresses.map(({ url }) => url),
    [`http://127.0.0.1:${port}`, `https://127.0.0.1:${secure}`],
  )
  t.strictSame(await curl(), { code: 0, out: '"127.0.0.1:8300"' })
  t.strictSame(await curl('--http2'), { code: 0, out: '"127.0.0.1:8300"' }, 'a client that prefers HTTP/2')
  t.equal(
    (await run('curl', ['-s', `https://127.0.0.1:${secure}/`])).code,
    60,
    'curl rejects the certificate if it does not trust the CA',
  )
  const ca = path.join(folder, 'ca.pem')
  const openssl = (...args: readonly string[]) =>
    run('openssl', ['s_client', '-connect', `127.0.0.1:${secure}`, '-CAfile', ca, ...args])
  t.match(await openssl('-verify_return_error', '-verify_ip', '127.0.0.1'), {
    code: 0,
    out: /Verify return code: 0 \(ok\)/,
  })
  t.match(
    (await openssl('-tls1_1', '-cipher', 'DEFAULT:@SECLEVEL=0')).err,
    /alert protocol version/,
    'older than tls_min_version',
  )
})

void t.test('a plaintext client of the HTTPS port gets an error message or is disconnected', async t => {
  const { secure, curl } = await serveSecurely(t)
  t.equal(
    await responseTo(secure, `GET ${leader} HTTP/1.1\r\nHost: a\r\n\r\n`),
    'HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n',
  )
  t.equal(await responseTo(secure, '\0\0\0\0'), '')
  t.equal((await curl()).code, 0, 'TLS clients are still served')
})

void t.test('verify_incoming requires a client certificate from a trusted CA', async t => {
  const { curl, folder, testCa: authority, logs } = await serveSecurely(t, { verifyIncoming: true })
  const pair = (name: string, { cert, key }: { cert: string; key: string }): readonly string[] => {
    const files = writePem(folder, { [`${name}-cert`]: cert, [`${name}-key`]: key })
    return ['--cert', files[`${name}-cert`] ?? '', '--key', files[`${name}-key`] ?? '']
  }
  t.strictSame(await curl(...pair('good', authority.sign('someone'))), { code: 0, out: '"127.0.0.1:8300"' })
  let logged = 0
  for (const [name, args, reason] of [
    ['no certificate', [], 'it presented no certificate'],
    [
      'signed by another CA with the same name',
      pair('foreign', testCa().sign('someone')),
      'unable to verify the first certificate',
    ],
    ['expired', pair('old', authority.sign('someone', 0.5)), 'a certificate of its chain has expired'],
  ] as const) {
    const { code, out } = await curl(...args)
    t.ok(code !== 0 && out === '', name)
    const last = await until('a warning', () => logs.root.lines.filter(({ level }) => level === 'warn')[logged++])
    t.match(last, { message: 'rejected HTTPS client', fields: { reason } })
  }
})

void t.test('a renewed certificate is used for the next TLS handshake, and an invalid renewal is ignored', async t => {
  const { secure, folder, testCa } = await serveSecurely(t)
  const nameNow = async (): Promise<unknown> => (await shown(secure, testCa.ca)).subject.CN
  t.equal(await nameNow(), 'api.test')
  const renewed = testCa.sign('renewed.test')
  writePem(folder, { cert: renewed.cert })
  t.equal(await nameNow(), 'api.test', 'the new key is not written yet')
  writePem(folder, { key: renewed.key })
  t.equal(await nameNow(), 'renewed.test')
  fs.rmSync(path.join(folder, 'cert.pem'))
  t.equal(await nameNow(), 'renewed.test')
  writePem(folder, { cert: 'nonsense' })
  t.equal(await nameNow(), 'renewed.test')
})

void t.test('a connection with a stalled TLS handshake is closed', async t => {
  const { secure, metrics } = await serveSecurely(t, {}, { httpsHandshakeTimeout: seconds(0.2) })
  t.equal(await responseTo(secure, ''), '', 'no bytes sent')
  t.equal(await responseTo(secure, '\x16\x03\x01'), '', 'half a record')
  t.equal(metrics.values.get('http.failed_handshakes'), 1)
})

void t.test('connections in their TLS handshake are limited, and leave room for requests', async t => {
  const { secure, server, curl } = await serveSecurely(
    t,
    {},
    { httpMaxConnsPerClient: 1, httpsHandshakeTimeout: seconds(600) },
  )
  const silent = Array.from({ length: 51 }, () => net.connect(secure, '127.0.0.1'))
  const ends = silent.map(socket => new Promise(resolve => socket.once('close', resolve)))
  await ends[0]
  t.equal((await curl()).code, 0)
  await server.close()
  await Promise.all(ends)
  t.pass('shutdown does not wait for pending handshakes')
})
