import t from 'tap'
import { fromAnyRelease } from '../../src/compat/lower-case-reports.js'
import { validateText } from '../../src/config/index.js'
import { commandLine } from '../support/command-line.js'

const origin = 'conf/a.json:1'
const legacyPlan = {
  outcome: 'planned',
  changes: [{ op: 'add', kind: 'service', id: 'web', origin }],
  settings: ['log_level'],
  needsRestart: [{ key: 'tagged_addresses', running: { Path: 'a' }, written: { line: 'b' }, origin }],
  diagnostics: [],
}
const currentPlan = {
  Outcome: 'planned',
  Changes: [{ Op: 'add', Kind: 'service', ID: 'web', Origin: origin }],
  Settings: ['log_level'],
  NeedsRestart: [{ Key: 'tagged_addresses', Running: { Path: 'a' }, Written: { line: 'b' }, Origin: origin }],
  Diagnostics: [],
}

t.test(
  'a muster plan report from any release is converted to JSON with both lower-case and capitalized field names',
  async t => {
    const both = { ...legacyPlan, ...currentPlan }
    for (const report of [legacyPlan, currentPlan, both])
      t.equal(JSON.stringify(fromAnyRelease(report)), JSON.stringify(both))
  },
)

t.test(
  "muster validate -format=json still prints the fields of release 0.1.0, including each error's line and column",
  async t => {
    const { out } = await commandLine(['validate', '-format=json', '-'], { input: '{service: {name: "a", prot: 1}}' })
    t.hasStrict(JSON.parse(out), {
      valid: false,
      errors: 1,
      diagnostics: [{ severity: 'error', code: 'unknown-key', at: { file: '<stdin>', line: 1, column: 23 } }],
      Valid: false,
    })
  },
)

t.test('an invalid config value that release 0.1.0 ignored is an error only if its feature is enabled', async t => {
  const cases: readonly (readonly [settings: object, severity: string | undefined])[] = [
    [{ cache: { entry_fetch_rate: -1 } }, undefined],
    [{ cache: { entry_fetch_rate: 0 } }, 'warning'],
    [{ cache: { entry_fetch_max_burst: 0 } }, 'warning'],
    [{ telemetry: { statsd_address: 'http://x' } }, 'warning'],
    [{ acl: { token_ttl: '-1s' } }, 'warning'],
    [{ acl: { token_ttl: '-1s', enabled: true } }, 'error'],
    [{ addresses: { https: 'x' } }, 'warning'],
    [{ addresses: { https: 'x' }, ports: { https: 8501 } }, 'error'],
    [{ tls_cipher_suites: 'x' }, 'warning'],
    [{ tls_cipher_suites: 'x', encrypt: Buffer.alloc(32).toString('base64') }, 'error'],
  ]
  for (const [settings, severity] of cases) {
    const { diagnostics } = validateText('a.json', JSON.stringify(settings), 'json')
    const found = diagnostics.find(({ code }) => /^(out-of-range|bad-)/.test(code))
    t.equal(found?.severity, severity, JSON.stringify(settings))
  }
})

t.test('config validation accepts the obsolete key performance.readers with a warning', async t => {
  const { diagnostics } = validateText('a.json', '{performance: {readers: 2}}', 'json')
  t.strictSame(
    diagnostics.map(({ severity, key }) => [severity, key]),
    [['warning', 'performance.readers']],
  )
})
