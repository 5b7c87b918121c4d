import { dnsKeys, type DnsSettings } from '../model/manifest.js'
import { flattenSettings } from './setting-keys.js'
import type { Settings } from './settings.js'

/** @param pending the settings that wait for a restart, to apply first */
export function dnsSettingsOf(
  settings: Settings,
  pending: readonly { readonly key: string; readonly written: unknown }[] = [],
): DnsSettings {
  const values = new Map(flattenSettings(settings).map(({ key, value }) => [key, value]))
  for (const { key, written } of pending) values.set(key, written)
  const listOf = (key: string): readonly string[] => [values.get(key)].flat().map(String).filter(Boolean)
  return Object.fromEntries(dnsKeys.map(key => [key, listOf(key)]))
}
