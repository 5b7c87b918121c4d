// Flags end at the first positional argument, as in Go. A word in the wrong position therefore hides all later flags.
import { MusterError } from '../../lib/errors.js'
import { parseFlags, type FlagSpec } from '../../lib/process/flags.js'
import type { CliCommand } from '../command.js'

/**
 * Returns the positional arguments that the command ignores without harm.
 * @param argv the words after the command's name
 * @throws MusterError USAGE if the result would differ from what the command line asks for
 */
export function strayArguments(
  command: CliCommand,
  argv: readonly string[],
  positional: readonly string[],
): readonly string[] {
  const [first, ...rest] = positional
  if (first === undefined || command.interspersed === true) return []
  const previous = argv.at(-positional.length - 1) ?? ''
  const followsBool = !previous.includes('=') && flagIn(command, previous)?.type === 'bool'
  const lateFlag = rest.find(word => flagIn(command, word) !== undefined)?.replace(/=.*/s, '')

  if (command.rejectsArguments === undefined && !command.usage.endsWith('[options]')) {
    // A single "true" or "false" may be the key, the file or the program.
    if (followsBool && /^(?:true|false)$/i.test(first) && rest.length > 0) throw separateValue(previous, first)
    if (lateFlag !== undefined && command.runsProgram !== true && previous !== '--')
      throw new MusterError('USAGE', `options go before the arguments: ${lateFlag} follows an argument`, {
        hint: 'move it before the first argument; if it is meant as an argument, write -- there instead',
      })
    return []
  }

  const isHarmless = command.rejectsArguments === undefined && lateFlag === undefined
  if (followsBool && /^(?:false|f|0|no|off)$/i.test(first)) throw separateValue(previous, 'false')
  if (followsBool && /^true$/i.test(first)) {
    if (rest.length > 0 && !isHarmless) throw separateValue(previous, 'true')
  } else if (!isHarmless) {
    const hint = hintOf(command, argv) ?? (lateFlag && `remove the argument before ${lateFlag}`)
    throw new MusterError(
      'USAGE',
      `Too many arguments (expected 0, got ${positional.length})`,
      hint === undefined ? {} : { hint },
    )
  }
  return positional
}

export const ignoredArgumentsNote = (command: string, words: readonly string[]): string =>
  `note: muster ${command} takes no arguments and ignores ${words.join(' ')}\n`

function flagIn({ flags }: CliCommand, word: string): FlagSpec | undefined {
  const [, name = ''] = /^--?([^=]+)/.exec(word) ?? []
  return flags.find(flag => flag.name === name || flag.aliases?.includes(name) === true)
}

const separateValue = (flag: string, value: string): MusterError =>
  new MusterError('USAGE', `${flag} is a boolean flag, so the word after it is not its value`, {
    hint: `write ${flag}=${value.toLowerCase()}`,
  })

function hintOf({ rejectsArguments: hint, flags }: CliCommand, argv: readonly string[]): string | undefined {
  if (typeof hint === 'function') return hint(parseFlags(flags, argv, true))
  return hint === true ? undefined : hint
}
