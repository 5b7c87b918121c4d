import { MusterError } from '../../lib/errors.js'
import { flagValue, type ParsedFlags } from '../../lib/process/flags.js'

/**
 * Returns the flags for connecting to the source cluster.
 * @throws MusterError USAGE
 */
export function flagsOfSource(flags: ParsedFlags): ParsedFlags {
  const [from, token] = [flagValue(flags, 'from'), flagValue(flags, 'from-token')]
  if (from === undefined || from === '')
    throw new MusterError('USAGE', 'Missing -from', { hint: 'write -from=http://consul:8500' })
  const values = new Map(flags.values).set('http-addr', [from])
  if (token !== undefined) {
    values.set('token', [token])
    values.delete('token-file')
  }
  return { ...flags, values }
}
