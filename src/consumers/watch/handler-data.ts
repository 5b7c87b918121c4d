import { parseExactly, readUint64 } from '../../lib/data/big-numbers.js'
import { fieldsOf, isObject } from '../../lib/data/plain-data.js'

// Consul's watch handlers get data that its client library decoded and re-encoded, so it includes the empty fields that
// the API omits.

/** Parses a KV response, with flags as bigints. */
export function readEntries(text: string): unknown {
  const entries = parseExactly(text)
  return Array.isArray(entries)
    ? entries.map(entry => ({ Session: '', ...fieldsOf(entry), Flags: readUint64(fieldsOf(entry).Flags) ?? 0n }))
    : entries
}

const defaultDefinition = {
  HTTP: '',
  Header: null,
  Method: '',
  Body: '',
  TLSServerName: '',
  TLSSkipVerify: false,
  TCP: '',
  Interval: '0s',
  Timeout: '0s',
  DeregisterCriticalServiceAfter: '0s',
}

/** Fills in each check's definition defaults. Returns other data unchanged. */
export const checksWithDefaults = (checks: unknown): unknown =>
  Array.isArray(checks)
    ? checks.map((check: unknown) =>
        isObject(check) ? { ...check, Definition: { ...defaultDefinition, ...fieldsOf(check.Definition) } } : check,
      )
    : checks

/** Fills in the check definition defaults of each service instance. */
export const instancesWithDefaults = (instances: unknown): unknown =>
  Array.isArray(instances)
    ? instances.map((instance: unknown) =>
        isObject(instance) ? { ...instance, Checks: checksWithDefaults(instance.Checks) } : instance,
      )
    : instances
