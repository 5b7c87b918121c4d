import { MusterError } from '../../lib/errors.js'
import { flagValue, type ParsedFlags } from '../../lib/process/flags.js'
import { ApiClient } from '../api/client.js'
import type { Io } from '../output/io.js'

/**
 * Creates a client for the cluster of `-from`.
 * @throws MusterError USAGE
 */
export function connectToSource(flags: ParsedFlags, io: Io): Promise<ApiClient> {
  const from = flagValue(flags, 'from')
  const token = flagValue(flags, 'from-token')
  if (from === undefined || from === '')
    throw new MusterError('USAGE', 'Missing -from', { hint: 'write -from=http://consul:8500' })
  const values = new Map(flags.values).set('http-addr', [from])
  if (token !== undefined) {
    values.set('token', [token])
    values.delete('token-file')
  }
  return ApiClient.connect({ ...flags, values }, io, 'check the address in -from')
}
