import { generateKeyPairSync } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { createServer as createTlsServer } from 'node:tls'
import t from 'tap'
import { kinds, type CheckResult } from '../../../../src/checks/index.js'
import { checkFromApi, completeCheck } from '../../../../src/config/complete/index.js'
import { createCertificate } from '../../../../src/lib/tls/index.js'
import { startAgent } from '../../../support/agent-process.js'
import { testCertificate, type TestCertificate } from '../../../support/certificate.js'
import { listening } from '../../../support/listening.js'
import { temporaryDirectory } from '../../../support/temporary-directory.js'
import { until } from '../../../support/until.js'
import { context } from '../../definition.js'

const day = 86_400_000
const limits = { checkOutputMaxSize: 4096 }

const check = (port: number, more: object = {}): Promise<CheckResult> =>
  kinds.tls.run(
    {
      type: 'tls',
      address: `127.0.0.1:${port}`,
      warningDays: 28,
      criticalDays: 7,
      interval: 10_000,
      timeout: 3000,
      tlsServerName: 'check.test',
      tlsSkipVerify: true,
      ...more,
    },
    context(),
  )

/** A certificate for `check.test` that expired yesterday. */
function expiredCertificate(): TestCertificate {
  const { privateKey: key } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const cert = createCertificate({
    commonName: 'check.test',
    names: { dns: ['check.test'] },
    key,
    serial: Buffer.from([1]),
    kind: 'end',
    notBefore: Date.now() - 2 * day,
    notAfter: Date.now() - day,
  })
  return { cert, key: String(key.export({ type: 'pkcs8', format: 'pem' })) }
}

const dateOf = (time: number): string => new Date(time).toISOString().slice(0, 10)

t.test('the status of a TLS check depends on the days until the certificate expires', async t => {
  const port = await listening(t, createTlsServer(await testCertificate('check.test')))
  // The certificate is valid for two days from its creation, so one whole day is left.
  const output = `The certificate "check.test" of 127.0.0.1:${port} expires on ${dateOf(Date.now() + 2 * day)}, in 1 day`
  for (const [warningDays, criticalDays, status] of [
    [1, 0, 'passing'],
    [1, 1, 'passing'],
    [2, 1, 'warning'],
    [28, 2, 'critical'],
    [2, 2, 'critical'],
  ] as const)
    t.strictSame(
      await check(port, { warningDays, criticalDays }),
      { status, output },
      `${warningDays}, ${criticalDays}`,
    )
})

t.test('a TLS check is critical for an expired or untrusted certificate', async t => {
  const expired = await listening(t, createTlsServer(expiredCertificate()))
  const gone = { status: 'critical', output: /^The certificate "check.test" of \S+ expired on \d{4}-\d\d-\d\d$/ }
  t.match(await check(expired), gone, 'tls_skip_verify does not accept an expired certificate')
  t.match(await check(expired, { tlsSkipVerify: false, criticalDays: 0 }), gone)
  const port = await listening(t, createTlsServer(await testCertificate('check.test')))
  t.strictSame(await check(port, { tlsSkipVerify: false, warningDays: 0, criticalDays: 0 }), {
    status: 'critical',
    output: `The certificate "check.test" of 127.0.0.1:${port}, which expires on ${dateOf(Date.now() + 2 * day)}, is not trusted: self-signed certificate`,
  })
})

t.test('a TLS check is critical if the connection or the handshake fails', async t => {
  t.strictSame(await check(1), { status: 'critical', output: 'dial tcp 127.0.0.1:1: connect: connection refused' })
  const silent = await listening(t, createServer())
  t.strictSame(await check(silent, { timeout: 100 }), {
    status: 'critical',
    output: `dial tcp 127.0.0.1:${silent}: timed out after 100ms`,
  })
  const plain = createServer(socket => {
    socket.on('error', () => undefined)
    socket.end('HTTP/1.1 400 Bad Request\r\n\r\n')
  })
  t.match(await check(await listening(t, plain)), { status: 'critical', output: /^dial tcp .*does not use TLS/ })
  t.match(await check(0, { address: 'nowhere' }), { status: 'critical', output: /"nowhere" is not an address/ })
})

t.test('the options of a TLS check are parsed from config files and API requests, with defaults', async t => {
  const complete = (more: object) => completeCheck({ name: 'c', tls: 'web.test:443', interval: '1h', ...more }, limits)
  t.matchStrict(complete({}).definition, {
    kind: {
      type: 'tls',
      address: 'web.test:443',
      warningDays: 28,
      criticalDays: 7,
      interval: 3_600_000,
      timeout: 10_000,
      tlsServerName: '',
      tlsSkipVerify: false,
    },
    written: { TLS: 'web.test:443', Interval: '1h0m0s' },
  })
  t.match(complete({ tls_critical_days: 40 }).definition?.kind, { warningDays: 40, criticalDays: 40 })
  t.match(complete({ tls_warning_days: 5 }).problems, [
    {
      path: ['tls_warning_days'],
      code: 'out-of-range',
      message: 'tls_warning_days is 5, below tls_critical_days, which is 7',
    },
  ])
  t.match(complete({ tls: 'https://web.test' }).problems, [{ path: ['tls'], code: 'bad-address' }])
  const body = { Name: 'c', TLS: 'web.test:443', TLSWarningDays: 14, TLSCriticalDays: 3, Interval: '1h' }
  t.match(checkFromApi(body, limits).kind, { type: 'tls', address: 'web.test:443', warningDays: 14, criticalDays: 3 })
})

t.test('a certificate health check (tls) declared in a config file runs, and trusts NODE_EXTRA_CA_CERTS', async t => {
  const certificate = await testCertificate('check.test')
  const port = await listening(t, createTlsServer(certificate))
  const trusted = join(temporaryDirectory(t), 'trusted.pem')
  await writeFile(trusted, certificate.cert)
  const shared = { tls: `127.0.0.1:${port}`, tls_critical_days: 0, interval: '1s' }
  const agent = await startAgent(t, {
    dev: true,
    env: { NODE_EXTRA_CA_CERTS: trusted },
    conf: {
      'web.json': {
        checks: [
          { name: 'good', ...shared, tls_warning_days: 1, tls_server_name: 'check.test' },
          { name: 'soon', ...shared, tls_warning_days: 28, tls_server_name: 'check.test' },
          { name: 'other', ...shared, tls_server_name: 'other.test' },
        ],
      },
    },
  })
  const checks = await until('every check has run', async () => {
    const all = (await (await agent.api('/v1/agent/checks')).json()) as Readonly<Record<string, { Output: string }>>
    return Object.values(all).every(one => one.Output !== '') && all
  })
  t.match(checks, {
    good: { Type: 'tls', Interval: '1s', Status: 'passing' },
    soon: { Type: 'tls', Status: 'warning', Output: /expires on .*, in 1 day$/ },
    other: { Type: 'tls', Status: 'critical', Output: /is not trusted: it is for other names$/ },
  })
})
