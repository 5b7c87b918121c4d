import { MusterError } from '../../lib/errors.js'
import { flagValue, stringFlag, type FlagSpec, type ParsedFlags } from '../../lib/process/flags.js'
import { jsonText } from '../../lib/json/write.js'
import type { Io } from './io.js'

export const formatFlag: FlagSpec = stringFlag('format', 'pretty|json', 'output format (default pretty)')

/**
 * Whether JSON output is requested. `text` is an alias for `pretty`.
 * @throws MusterError USAGE for any other format
 */
export function wantsJson(flags: ParsedFlags): boolean {
  const format = flagValue(flags, formatFlag.name) ?? 'pretty'
  if (format !== 'pretty' && format !== 'text' && format !== 'json')
    throw new MusterError('USAGE', `"${format}" is not a valid format`, { hint: 'pretty and json are allowed' })
  return format === 'json'
}

/**
 * Prints a value as JSON without losing the precision of 64-bit integers.
 * @param indent two spaces, unless the Consul command uses another indent
 */
export const printJson = (io: Pick<Io, 'out'>, value: unknown, indent = '  '): void => {
  io.out(`${jsonText(value, indent)}\n`)
}

/** Ends each line with a newline. */
export const asLines = (lines: readonly string[]): string => lines.map(line => `${line}\n`).join('')
