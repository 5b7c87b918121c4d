import t from 'tap'
import { applyLiveSettings } from '../../src/agent/sources/files/live-settings.js'
import { merge } from '../../src/config/combine/merge.js'
import { difference } from '../../src/config/index.js'
import { readContent } from '../../src/config/read/content.js'
import { configKeys, type KeyNode } from '../../src/generated/keys.js'
import { testKeys } from '../support/identity.js'
import { enrolledIn } from './enrolled-history.js'
import { configWith } from './example-configs.js'
import { openConf } from './support.js'

const restartKeys = (node: KeyNode, path: readonly string[] = []): readonly (readonly [string, KeyNode])[] =>
  Object.entries(node.keys ?? {}).flatMap(([name, one]) => {
    if (one.kind === 'object') return restartKeys(one, [...path, name])
    return (one.reload ?? node.reload) === 'restart' && one.noEffect === undefined
      ? [[[...path, name].join('.'), one] as const]
      : []
  })

const strings = [
  'other',
  '17s',
  '99h',
  '10.0.1.7',
  'fd00::7',
  '10.0.0.0/8',
  'http://10.0.1.7:2379',
  '/other/',
  '0660',
  testKeys.other,
  '0a1b2c3d-0000-4000-8000-000000000000',
]

/** Values of the key's type. Some of them are invalid for the key. */
function valuesFor({ kind, types, values, item }: KeyNode): readonly unknown[] {
  if (item !== undefined) return valuesFor(item).map(one => (kind === 'list' ? [one] : { other: one }))
  if (types.includes('object')) return [{ region: 'eu', zone: 'a' }]
  if (types.includes('boolean')) return [true, false]
  return values ?? (types.includes('string') ? strings : [3, 20_000, 2 ** 30])
}

const tls = { ca_file: 'ca.pem', cert_file: 'cert.pem', key_file: 'key.pem' }
// Without a key, no load has to derive certificates.
const common = {
  ...tls,
  encrypt: '',
  insecure: true,
  data_dir: '/data',
  service: { name: 'web', check: { ttl: '10s' } },
}
const ofServer = {
  snapshots: { directory: '/backups' },
  kv: [{ key: 'other/color', value: 'purple' }],
  acl: { declared: { roles: [{ name: 'r', node_identities: ['db'] }] } },
}

/** What else some keys need to be valid. */
const contexts: Readonly<Record<string, object>> = {
  'auto_encrypt.': { encrypt: testKeys.one },
  'store.etcd.': { store: { etcd: { ...tls, endpoints: ['https://10.0.1.9:2379'], user: 'u', password: 'p' } } },
}

void t.test('on an enrolled agent, no key that needs a restart changes anything before it', t => {
  // The reference says that these two apply to the checks in files at once.
  const keys = restartKeys(configKeys).filter(
    ([key]) => !['enable_script_checks', 'check_output_max_size'].includes(key),
  )
  const untested = new Set(keys.map(([key]) => key))
  for (const server of [false, true]) {
    const conf = openConf(t, { 'a.json': common, 'b.json': server ? ofServer : {} }, [], enrolledIn('/data', server))
    const { settings, declared, diagnostics } = conf.load()
    if (settings?.enrollment !== 'done') throw new Error(JSON.stringify(diagnostics))
    const effects: string[] = []
    for (const [key, node] of keys)
      for (const value of valuesFor(node)) {
        const context = Object.entries(contexts).find(([prefix]) => key.startsWith(prefix))?.[1] ?? {}
        const text = JSON.stringify(merge([{ value: { ...context } }, { value: configWith(key, value) }]).value)
        if (!readContent('z.json', text, 'json').ok) continue
        const load = conf.change({ 'z.json': text })
        const { live, needsRestart } = applyLiveSettings(
          settings,
          load.settings ?? settings,
          load.settingOrigin,
          load.liveSettings,
        )
        const changed = [...live, ...difference(declared, load.declared).map(({ id }) => id)]
        effects.push(...changed.map(one => `${key} changes ${one}`))
        if (load.settingsRejected) continue
        untested.delete(key)
        if (needsRestart.length > 0) break
      }
    t.strictSame(effects, [], server ? 'a server' : 'a client agent')
  }
  t.ok(keys.length > 100)
  t.strictSame([...untested], [], 'each key had a valid value')
  t.end()
})

void t.test('while a restart is pending, reloadable keys apply, and scripts can be turned off', t => {
  const conf = openConf(t, { 'a.json': { data_dir: '/data', enable_script_checks: true } }, [], enrolledIn('/data'))
  const { settings } = conf.load()
  const load = conf.change({ 'a.json': { data_dir: '/larger', log_level: 'debug' } })
  if (settings === undefined || load.settings === undefined) throw new Error('invalid settings')
  const update = applyLiveSettings(settings, load.settings, load.settingOrigin, load.liveSettings)
  t.strictSame(update.settings, {
    ...settings,
    enableLocalScriptChecks: false,
    log: { ...settings.log, level: 'debug' },
  })
  t.ok(update.needsRestart.some(({ key }) => key === 'data_dir'))
  t.end()
})
