import { MusterError } from '../../lib/errors.js'
import type { ParsedFlags } from '../../lib/process/flags.js'

/**
 * Parses the values of a repeatable `-flag=key=value` into a map.
 * @throws MusterError USAGE if a value has no `=`
 */
export function pairs(flags: ParsedFlags, name: string): Record<string, string> {
  const map: Record<string, string> = {}
  for (const text of flags.values.get(name) ?? []) {
    const equals = text.indexOf('=')
    if (equals < 1)
      throw new MusterError('USAGE', `-${name}: "${text}" is not a key=value pair`, {
        hint: `write -${name}=key=value`,
      })
    map[text.slice(0, equals)] = text.slice(equals + 1)
  }
  return map
}
