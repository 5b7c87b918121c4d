/*
 * Resolved settings do not show every change. An address template resolves only on its machine, and a file that states
 * a default may override a file outside the repository. So the settings are also compared as they are written.
 */
import { withoutLookupSecrets } from '../../auto-join/index.js'
import { isObject } from '../../lib/data/plain-data.js'
import { withoutRequestSecrets } from '../../lib/text/request-secrets.js'
import { isSecretName } from '../../lib/text/secret-words.js'
import { normalDuration } from '../../lib/time/read-duration.js'
import { merge } from '../combine/merge.js'
import { nodeAt, type Path } from '../read/keys.js'
import { changedSettings, redactValue } from '../setting-keys.js'
import type { NeedsRestart } from '../types.js'
import { digest } from './checkout-files.js'
import { differingKeys, leavesOf } from './leaves.js'
import type { ConfigVersion } from './version.js'

export interface SettingChange extends NeedsRestart {
  readonly needsRestart: boolean
  /** Equal for an equal change on another host. */
  readonly identity: string
}

/** The settings whose default may be the result of another setting's address template. */
const derivedAddress = /^(?:addresses\.|advertise_addr|tagged_addresses|serf_[lw]an$)/

export function settingChanges(
  { load: before }: ConfigVersion,
  { load: after }: ConfigVersion,
): readonly SettingChange[] {
  if (after.settings === undefined) return []
  const old = writtenSettings(before)
  const current = writtenSettings(after)
  const valuesOf = (key: string): readonly unknown[] => [old.get(key)?.value, current.get(key)?.value]
  const edited = differingKeys(old, current)
  const templated = edited.filter(key => JSON.stringify(valuesOf(key)).includes('{{'))
  const isUnknown = (key: string): boolean =>
    templated.includes(key) || (templated.length > 0 && derivedAddress.test(key))
  const resolved = (before.settings ? changedSettings(before.settings, after.settings, after.settingOrigin) : [])
    .filter(({ key }) => !isUnknown(key))
    .map(one => ({ ...one, hasEffect: true }))
  const others = edited
    .filter(key => !resolved.some(one => one.key === key))
    .map(key => {
      const hasEffect = (current.get(key) ?? old.get(key))?.hasEffect === true
      const [running, written] = valuesOf(key).map(value => {
        if (value === undefined) return null
        // Keys without effect hold the credentials of Consul's other features, under names that muster does not know.
        return hasEffect || ['number', 'boolean'].includes(typeof value) ? redactValue(key, value) : 'hidden'
      })
      const at = after.settingOrigin(key)
      return { key, running, written, hasEffect, ...(at && { at }) }
    })
  const mask = (value: unknown): unknown => withoutCredentials(after.secrets.maskAll(value, { numbers: true }))
  return [...resolved, ...others].map(({ hasEffect, ...one }) => ({
    ...one,
    running: mask(one.running),
    written: mask(one.written),
    needsRestart: hasEffect && nodeAt(one.key.split('.'))?.reload !== 'live',
    identity: digest(JSON.stringify([one.key, one.running, one.written, current.get(one.key)])),
  }))
}

/** By dotted key. The objects in `acl.declared` are compared as declarations. */
function writtenSettings({ contents }: ConfigVersion['load']) {
  const merged = merge(contents.map(({ settings = {} }) => ({ value: settings })))
  const hasEffect = (path: Path): boolean => path.every((_, i) => nodeAt(path.slice(0, i + 1))?.noEffect === undefined)
  return new Map(
    leavesOf(merged.value, path => nodeAt(path)?.kind === 'object')
      .filter(([[first, second]]) => first !== 'acl' || second !== 'declared')
      .map(([path, value]) => {
        const isDuration = typeof value === 'string' && nodeAt(path)?.format === 'duration'
        return [path.join('.'), { value: isDuration ? normalDuration(value) : value, hasEffect: hasEffect(path) }]
      }),
  )
}

/** Masks the secrets in URLs and auto-join entries, and the headers and metadata with a secret name. */
function withoutCredentials(value: unknown): unknown {
  if (typeof value === 'string') return withoutLookupSecrets(withoutRequestSecrets(value))
  if (Array.isArray(value)) return value.map(withoutCredentials)
  if (!isObject(value)) return value
  return Object.fromEntries(
    Object.entries(value).map(([name, member]) => [name, isSecretName(name) ? 'hidden' : withoutCredentials(member)]),
  )
}
