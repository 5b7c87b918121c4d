import { MusterError } from '../../lib/errors.js'
import { type ParsedFlags, flagValue } from '../../lib/process/flags.js'
import { type Duration, parseDuration } from '../../lib/time/duration.js'

/** Reads a boolean flag that defaults to true. */
export const flagIsOn = (flags: ParsedFlags, name: string): boolean => flagValue(flags, name) !== 'false'

interface DurationRule {
  readonly isAllowed?: (ms: number) => boolean
  /** Follows "is not a duration" in the error. */
  readonly range?: string
  readonly hint?: string
}

/** Returns the milliseconds of a flag, or undefined if it is not given. @throws MusterError USAGE */
export function flagDuration(flags: ParsedFlags, name: string, rule: DurationRule): Duration | undefined {
  const text = flagValue(flags, name)
  if (text === undefined) return undefined
  const { isAllowed, range, hint } = rule
  const duration = parseDuration(text)
  if (duration !== undefined && isAllowed?.(duration) !== false) return duration
  const message = `-${name}: "${text}" is not a duration${range === undefined ? '' : ` ${range}`}`
  throw new MusterError('USAGE', message, hint === undefined ? {} : { hint })
}

export const waitTime = (flags: ParsedFlags): number | undefined =>
  flagDuration(flags, 'wait', { isAllowed: ms => ms >= 0, hint: 'write 10s, 1m30s or 500ms' })
