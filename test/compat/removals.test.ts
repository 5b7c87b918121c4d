import t from 'tap'
import { missingEntries } from './removals.js'

const offered = new Set([
  'command plan',
  'route GET /v1/config',
  'json GET /v1/config: $.Settings.port number',
  'config agent.dns_config.mode = "new"',
  'export Client',
  'metric counter http.requests',
])

const missing = (released: readonly string[], newer: string, older = '') =>
  missingEntries({ version: '0.8.0', released, offered, changelog: `${newer}\n\n## 0.8.0 (data format 2)\n\n${older}` })

t.test('a removal requires an entry that names the outermost thing that is gone', async t => {
  for (const [released, names] of [
    [['command old', 'flag old -wait duration', 'exit old: 2', 'json old -format=json: $.A string'], '`muster old`'],
    [['flag plan -wait duration', 'exit plan: 2'], '`-wait`, `2` from `muster plan`'],
    [['command plan: accepts arguments'], '`ARGUMENTS` from `muster plan`'],
    [['json plan -format=json: $[].changes[].op string'], '`changes` from `muster plan`'],
    [['route GET /v1/old', 'route GET /v1/old ?dc', 'json GET /v1/old?dc=a: $.A string'], '`GET /v1/old`'],
    [['route GET /v1/config ?dc', 'header GET /v1/config: x-old'], '`?dc`, `x-old` from `GET /v1/config`'],
    [
      ['json GET /v1/config: $.settings.dns.ttl number', 'json GET /v1/config: $.settings.hosts[] string'],
      '`settings` from `GET /v1/config`',
    ],
    [['json GET /v1/config: $.Settings.host string'], '`Settings.host` from `GET /v1/config`'],
    [['json GET /v1/config: $.Settings.port string'], '`Settings.port` from `GET /v1/config`'],
    [['config agent.dns_config.soa.retry integer', 'config agent.dns_config.soa object'], '`dns_config.soa`'],
    [['config agent.dns_config.mode = "old"'], '`"old"` from `dns_config.mode`'],
    [['export Client.close', 'export Old', 'export Old.name'], '`Client.close`, `Old`'],
    [['gauge consul.HOST.http.requests'], '`http.requests` from `Gauges`'],
    [['metric gauge readers.serving', 'prometheus consul_readers'], '`readers.serving`, `consul_readers`'],
    [['problem old-code', 'call server/times', 'protocol 1'], '`old-code`, `server/times`, `protocol 1`'],
  ] as const) {
    const entry = `- Removed ${names}.`
    t.strictSame(missing(released, ''), [entry])
    t.strictSame(missing(released, entry), [], `accepts ${entry}`)
  }
})

t.test('only the first sentence of a newer entry that starts with "Removed" names a removal', async t => {
  const released = ['json GET /v1/config: $.Settings.host string']
  const entry = '- Removed `Settings.host` from `GET /v1/config`.'
  for (const [isAccepted, newer, older] of [
    [true, `## Unreleased\n\n### HTTP API\n\n${entry}`],
    [true, `## Unreleased\n\n## 0.9.0 (2030-01-01)\n\n${entry}`],
    [true, '- **Removed from `muster plan` and `GET /v1/config`: `Host` and `Settings.host`.** Use `Address`.'],
    [false, '## Unreleased', entry],
    [false, '- `GET /v1/config` shows removed hosts in `Settings.host`.'],
    [false, '- Removed `Host` from `GET /v1/config`. Use `Settings.host`.'],
    [false, '- Removed `Settings.host` from `muster plan`.\n- Removed `Host` from `GET /v1/config`.'],
    [false, '- Removed `Settings` from `GET /v1/config`.'],
    [false, '- Removed `settings.host` and `Settings.hostname` from `GET /v1/config`.'],
    [false, '- Removed Settings.host from `GET /v1/config`.'],
  ] as const)
    t.strictSame(missing(released, newer, older), isAccepted ? [] : [entry], newer)
})

t.test('an addition requires no entry', async t => {
  t.strictSame(missing(['command plan'], ''), [])
})

t.test('a changelog without a section for the previous release is an error', async t => {
  t.throws(() => missingEntries({ version: '0.8.0', released: [], offered, changelog: '## 0.8.01\n' }), /no section/)
})
