import { isDeepStrictEqual } from 'node:util'
import { fieldsOf, isObject } from '../../../lib/data/plain-data.js'
import type { ConfigContent } from '../../read/content.js'
import { declaringKeys } from '../../read/keys.js'
import type { Diagnostic } from '../../types.js'

/** Merged settings as they are written, by top-level key. */
type RawSettings = Readonly<Record<string, unknown>>

/** Whether a file has an error outside its declarations. */
export const hasInvalidSettings = ({ invalidParts }: ConfigContent): boolean =>
  [...invalidParts].some(part => !declaringKeys.has(part.replace(/\/.*/, '')))

export const isUnusable = (content: ConfigContent): boolean => !content.parsed || hasInvalidSettings(content)

/** Returns the top-level keys whose values differ. */
export const changedKeys = (before: RawSettings, after: RawSettings): readonly string[] =>
  Object.keys({ ...before, ...after }).filter(key => !isDeepStrictEqual(before[key], after[key]))

/** Whether `before` has a key, at any depth, that `current` lacks. */
export const lacksKeys = (current: RawSettings = {}, before: RawSettings = {}): boolean =>
  Object.entries(before).some(([key, value]) => {
    const other = current[key]
    return other === undefined || (isObject(value) && isObject(other) && lacksKeys(other, value))
  })

export const enablesScripts = (written: RawSettings): boolean =>
  written.enable_script_checks === true || written.enable_local_script_checks === true

const securityKey =
  /^(acl|enable_acl|encrypt|auto_encrypt|join_token_file|tls|verify_|server_name|(ca|cert|key)_(file|path))/

/** Returns the settings for ACLs, encryption and TLS. */
export function securityOf(written: RawSettings): RawSettings {
  const nested = (name: string, block: unknown): readonly (readonly [string, unknown])[] =>
    Object.entries(fieldsOf(block)).flatMap(([key, value]) =>
      securityKey.test(key) ? [[`${name}.${key}`, value]] : [],
    )
  return Object.fromEntries([
    ...Object.entries(written).filter(([key]) => securityKey.test(key)),
    ...nested('store.etcd', fieldsOf(written.store).etcd),
    ...nested('mirror', written.mirror),
    ['ports.https', fieldsOf(written.ports).https],
  ])
}

/** Returns the settings that flags can use to open the agent to others. */
export const exposureOf = ({ client_addr, addresses, enable_script_checks }: RawSettings): RawSettings => ({
  client_addr,
  addresses,
  enable_script_checks,
})

export const settingsBlockedBy = (file: string, keys: readonly string[]): Diagnostic => ({
  severity: 'error',
  code: 'settings-held',
  at: { file, line: 1, column: 1 },
  message: `the changes to ${keys.join(', ')} are not applied, because ${file} may hold security settings`,
  hint: 'fix or remove that file; until then, only a change that revokes something in acl.declared applies',
})

export const unsafeToStart = (keys: readonly string[]): Diagnostic => ({
  severity: 'error',
  code: 'security-held',
  message: `the agent cannot start with its previous settings, because ${keys.join(', ')} changed since then`,
  hint: 'fix the other errors, so that all settings apply together',
})
