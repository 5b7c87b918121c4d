import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { AgentCertificates } from '../../../src/app/cluster/certificates.js'
import { settingsWith } from '../../http/support/settings.js'
import { testCa, writePem } from '../../support/test-ca.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingMetrics } from '../../support/recording-metrics.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

void t.test('a deleted TLS key file gives one config error, and the loaded key is used until it is back', async t => {
  const folder = temporaryDirectory(t)
  const ca = testCa()
  const files = writePem(folder, ca.sign('a.test'))
  const clock = new FakeClock()
  const { tls } = settingsWith()
  const pair = { certFile: files.cert, keyFile: files.key }
  const settings = { tls: { ...tls, https: { ...tls.https, ...pair }, internalRpc: { ...tls.internalRpc, ...pair } } }
  let reports = 0
  const at = { file: 'a.json', line: 1, column: 2 }
  const metrics = new RecordingMetrics()
  const changed = (): void => {
    reports++
    certificates.update(settings, () => undefined)
  }
  const certificates = new AgentCertificates(settings, { clock, metrics, onChange: changed })
  const { options } = certificates.https
  await clock.advance(5000)
  t.equal(reports, 0)

  const renewed = ca.sign('a.test')
  writePem(folder, { cert: renewed.cert })
  await clock.advance(1000)
  t.equal(reports, 0, 'no report while the new key may still be written')
  writePem(folder, { key: renewed.key })
  await clock.advance(3000)
  t.equal(reports, 0)
  t.not(certificates.https.options, options)

  fs.rmSync(files.key)
  await clock.advance(5000)
  t.equal(reports, 1)
  t.strictSame(
    certificates.update(settings, key => (key === 'tls.defaults.key_file' ? at : undefined)),
    [
      {
        severity: 'error',
        code: 'bad-certificate',
        key: 'tls.defaults.key_file',
        message: `Failed to load cert/key pair: open ${files.key}: no such file or directory`,
        hint: 'until this is fixed, the agent keeps using the previous certificates',
        at,
      },
    ],
    'one error, although two listeners use the file',
  )
  t.equal(certificates.https.options.key, renewed.key, 'the last valid key stays in use')
  writePem(folder, { key: renewed.key })
  await clock.advance(1000)
  t.equal(reports, 2)
  t.ok((metrics.now('agent.tls.cert.expiry') ?? 0) > 0)
  t.strictSame(
    certificates.update(settings, () => undefined),
    [],
  )
  certificates.close()
  t.equal(clock.pending, 0)
  fs.rmSync(files.cert)
  new AgentCertificates({ tls }, { clock, metrics, onChange: changed })
  t.equal(clock.pending, 0, 'no polling without certificate files')
  t.throws(() => new AgentCertificates(settings, { clock, metrics, onChange: changed }), { code: 'TLS_CERT_FILE' })
})

void t.test('a certificate that is not renewed causes one warning before it expires and one after', async t => {
  const ca = testCa()
  const files = writePem(temporaryDirectory(t), ca.sign('a.test', 10))
  const { tls } = settingsWith()
  const pair = { certFile: files.cert, keyFile: files.key }
  const settings = { tls: { ...tls, https: { ...tls.https, ...pair }, internalRpc: { ...tls.internalRpc, ...pair } } }
  const timers = new FakeClock()
  // Nine days are left of ten; then half a day; then none.
  let now = Date.now()
  const clock = { now: () => now, monotonic: () => timers.monotonic(), after: timers.after.bind(timers) }
  const reports: (readonly string[])[] = []
  const changed = (): void => {
    const found = certificates.update(settings, () => undefined)
    reports.push(
      found.map(
        ({ severity, key, message }) =>
          `${severity} ${key}: ${message.replace(/20\S+Z/, 'THEN').replace(files.cert, 'FILE')}`,
      ),
    )
  }
  const certificates = new AgentCertificates(settings, { clock, metrics: new RecordingMetrics(), onChange: changed })
  t.teardown(() => {
    certificates.close()
  })
  for (const days of [0, 8.5, 1]) {
    now += days * 86_400_000
    await timers.advance(5000)
  }
  writePem(path.dirname(files.cert), ca.sign('a.test', 100))
  await timers.advance(5000)
  t.strictSame(reports, [
    ['warning cert_file: the certificate in FILE expires at THEN'],
    ['warning cert_file: the certificate in FILE expired at THEN: peers reject it'],
    [],
  ])
})
