import t from 'tap'
import { validateText, type ConfigLoad } from '../../src/config/index.js'
import { previousSettingsKey } from '../../src/config/decide/settings/previous-settings.js'
import { openConf } from './support.js'

const policy = (rules: string) => ({ acl: { enabled: true, declared: { policies: [{ name: 'p', rules }] } } })

const configs: readonly object[] = [
  { limits: { request_limits: { mode: 'enforce' } } },
  { locality: { zone: 'a' } },
  { locality: { regoin: 'eu' } },
  { services: [{ name: 'api', locality: { zone: 'a' } }] },
  { nodes: [{ name: 'rds', address: '192.0.2.1', services: [{ name: 'db', locality: { zone: 'a' } }] }] },
  { snapshots: { directory: 's3://backups/muster' } },
  { snapshots: { directory: '~/backups' } },
  { templates: [{ contents: 'x', destination: '~/out' }] },
  { http_config: { block_endpoints: ['/v1/kv/*'] } },
  { change_log: { key_prefixes: ['/app'] } },
  { watches: [{ type: 'keyprefix', prefix: 'app/*', handler_type: 'script', args: ['true'] }] },
  { dns_config: { service_ttl: { 'web.service.consul': '5s' } } },
  { dns_config: { service_ttl: { '*-web': '5s' } } },
  policy('kye "secret" { policy = "deny" }'),
]

const errors = ({ diagnostics }: Pick<ConfigLoad, 'diagnostics'>): readonly string[] =>
  diagnostics.filter(({ severity }) => severity === 'error').map(({ code }) => code)

for (const config of configs)
  t.test(`${JSON.stringify(config)} is an error, but a stored version with it still loads`, async t => {
    const text = JSON.stringify({ ...config, node_name: 'stored', service: { name: 'web' } })
    t.strictSame(errors(validateText('a.json', text, 'json')), ['unusable-value'])
    const conf = openConf(t, { 'a.json': text })
    t.notOk(conf.restart().start().mayStart, 'a first start')

    // The records of a release that has accepted the file.
    const file = { path: conf.path('a.json'), format: 'json', text }
    conf.remembered.clear()
    conf.remembered.set(file.path, text)
    conf.remembered.set(
      previousSettingsKey,
      JSON.stringify({ files: [file], exposure: {}, setup: 'none', missing: [] }),
    )
    const outcome = (load: ConfigLoad) => [
      load.mayStart,
      load.settings?.nodeName,
      load.declared.services.has('web'),
      errors(load),
    ]
    for (const load of [conf.load(), conf.load(), conf.restart().start()])
      t.strictSame(outcome(load), [true, 'stored', true, ['unusable-value']])
    const fixed = conf.change({ 'a.json': { node_name: 'stored', service: { name: 'web' } } })
    t.strictSame(outcome(fixed), [true, 'stored', true, []])
  })

t.test('the region and the zone of a node may be in different files', async t => {
  const load = openConf(t, { 'a.json': { locality: { region: 'eu' } }, 'b.json': { locality: { zone: 'a' } } }).load()
  t.strictSame(load.settings?.locality, { region: 'eu', zone: 'a' })
})

t.test('a rule for a feature of Consul that muster lacks is only a warning', async t => {
  const { diagnostics } = validateText('a.json', JSON.stringify(policy('peering = "read"')), 'json')
  t.strictSame(
    diagnostics.map(({ severity, code }) => `${severity} ${code}`),
    ['warning unknown-rule'],
  )
})
