import t from 'tap'
import { validateText } from '../../../src/config/index.js'

const severitiesOf = (settings: object) =>
  validateText('a.json', JSON.stringify(settings), 'json').diagnostics.map(({ severity }) => severity)

t.test('an invalid value is an error even if its feature is off', async t => {
  for (const settings of [
    { cache: { entry_fetch_rate: 0 } },
    { cache: { entry_fetch_max_burst: 0 } },
    { telemetry: { statsd_address: 'http://x' } },
    { acl: { token_ttl: '-1s' } },
    { addresses: { https: 'x' } },
    { tls_cipher_suites: 'x' },
  ])
    t.ok(severitiesOf(settings).includes('error'), JSON.stringify(settings))
})

t.test('performance.readers is accepted with a warning', async t => {
  t.strictSame(severitiesOf({ performance: { readers: 2 } }), ['warning'])
})
