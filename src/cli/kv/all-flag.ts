import { MusterError } from '../../lib/errors.js'
import { boolFlag, flagIsSet, type ParsedFlags } from '../../lib/process/flags.js'
import { isWholeStore } from '../../api-client/kv.js'

export const allFlag = boolFlag('all', 'allow deleting keys from the whole store')

/**
 * Checks that a deletion below `prefix` has `-all` exactly if it covers the whole store.
 * @throws MusterError USAGE
 */
export function checkAllFlag(flags: ParsedFlags, prefix: string): void {
  if (isWholeStore(prefix) === flagIsSet(flags, 'all')) return
  throw isWholeStore(prefix)
    ? new MusterError('USAGE', `the prefix "${prefix}" covers the whole store, so nothing was deleted`, {
        hint: 'if the prefix comes from a variable, set it; to delete keys from the whole store, add -all',
      })
    : new MusterError('USAGE', `-all is for the whole store, but the prefix is "${prefix}"`, { hint: 'remove -all' })
}
