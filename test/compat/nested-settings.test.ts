import t from 'tap'
import { nestedSettings } from '../../src/compat/nested-settings.js'
import { isObject } from '../../src/lib/data/plain-data.js'
import { settingsWith } from '../http/support/settings.js'

/** The settings whose keys the operator chooses. */
// oxfmt-ignore
const maps = [
  'nodeMeta', 'taggedAddresses', 'responseHeaders', 'serviceTtl', 'prefer', 'preferMinInstances', 'serveCritical',
  'weighted',
]

/** Adds a field to a group of settings, and to each group in it. */
function withNewField<Group extends object>(group: Group): Group {
  const nested = Object.entries(group)
    .filter(([key, value]) => isObject(value) && !maps.includes(key))
    .map(([key, value]: [string, object]) => [key, withNewField(value)] as const)
  return { ...group, ...Object.fromEntries(nested), newField: true }
}

t.test('a new setting does not appear in the nested settings, in whichever group it is', async t => {
  const settings = settingsWith()
  t.strictSame(nestedSettings(withNewField(settings)), nestedSettings(settings))
})

t.test('the nested settings have the values that exist only if they are configured', async t => {
  const base = settingsWith()
  const dns = { ...base.dns, enableTruncate: false, weighted: { web: true }, soa: { ...base.dns.soa, minTtl: 5 } }
  const http = { ...base.http, responseHeaders: { 'X-Team': 'web' } }
  t.hasStrict(nestedSettings({ ...base, dns, http }), {
    nodeMeta: { rack: 'r1' },
    dns: { enableTruncate: false, weighted: { web: true }, soa: { minTtl: 5 } },
    http: { responseHeaders: { 'X-Team': 'web' } },
  })
})
