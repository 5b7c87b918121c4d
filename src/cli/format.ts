import { MusterError } from '../common/errors.js'
import { flagValue, type FlagSpec, type ParsedFlags } from '../common/flags.js'
import { jsonText } from '../common/json/write.js'
import type { Io } from './io.js'

/** The flag of commands that print a table or, for programs, JSON. */
export const formatFlag: FlagSpec = {
  name: 'format',
  type: 'string',
  placeholder: 'pretty|json',
  help: 'output format (default pretty)',
}

/** Whether JSON is wanted; `text` is another word for `pretty`. @throws MusterError USAGE for any other format */
export function wantsJson(flags: ParsedFlags): boolean {
  const format = flagValue(flags, formatFlag.name) ?? 'pretty'
  if (format !== 'pretty' && format !== 'text' && format !== 'json')
    throw new MusterError('USAGE', `"${format}" is not a valid format`, { hint: 'pretty and json are allowed' })
  return format === 'json'
}

/**
 * Prints a value for programs, as `JSON.stringify` writes it, and whole numbers of 64 bits with all their digits.
 * @param indent two spaces, but where Consul's command has others
 */
export const printJson = (io: Pick<Io, 'out'>, value: unknown, indent = '  '): void => {
  io.out(`${jsonText(value, indent)}\n`)
}
