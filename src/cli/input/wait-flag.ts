import { MusterError } from '../../lib/errors.js'
import { flagValue, type ParsedFlags } from '../../lib/process/flags.js'
import { parseDuration } from '../../lib/time/duration.js'

/** Returns the milliseconds of `-wait`, or undefined if it is not given. @throws MusterError USAGE */
export function waitTime(flags: ParsedFlags): number | undefined {
  const text = flagValue(flags, 'wait')
  if (text === undefined) return undefined
  const wait = parseDuration(text)
  if (wait === undefined || wait < 0)
    throw new MusterError('USAGE', `-wait: "${text}" is not a duration`, { hint: 'write 10s, 1m30s or 500ms' })
  return wait
}
