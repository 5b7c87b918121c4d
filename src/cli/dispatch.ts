import { MusterError, errorCode } from '../lib/errors.js'
import { flagIsSet, parseFlags, type FlagSpec } from '../lib/process/flags.js'
import { didYouMean } from '../lib/text/hint.js'
import { nearest } from '../lib/text/nearest.js'
import { ignoredArgumentsNote, strayArguments } from './input/stray-arguments.js'
import type { CliCommand, CommandEntry } from './command.js'
import { commands } from './commands.js'
import { rootAdvice } from './config/permission.js'
import { errorLines } from './output/error-lines.js'
import { allCommands, commandHelp, groupHelp, overview } from './output/help.js'
import type { Io } from './output/io.js'

/**
 * Runs the command and resolves with the exit code: 0 for success, 1 for an error or wrong usage, 127 for an unknown
 * command. Commands may add their own, such as 2 when `plan` finds changes or `members` finds no match.
 */
export async function dispatch(argv: readonly string[], io: Io): Promise<number> {
  const [first] = argv
  if (first === undefined) {
    io.err(overview(io.width))
    return 127
  }
  if (['-v', '-version', '--version'].includes(first)) return dispatch(['version', ...argv.slice(1)], io)
  // Scripts read the list of commands from `muster help`.
  if (first === 'help' && io.width === undefined) return help([...argv.slice(1), '-all'], io)
  if (isHelp(first)) return help(argv.slice(1), io)
  const entry = find(argv)
  if (entry !== undefined) return runCommand(entry, argv.slice(entry.name.split(' ').length), io)
  const groupDefault = findGroupDefault(argv)
  if (groupDefault !== undefined) return runCommand(groupDefault, argv.slice(1), io)
  return reportUnknownCommand(argv, io)
}

const isHelp = (word: string): boolean => ['help', '-h', '-help', '--help'].includes(word)

/** Returns the longest command that is a prefix of the arguments. */
const find = (argv: readonly string[]): CommandEntry | undefined =>
  [3, 2, 1]
    .map(words => argv.slice(0, words).join(' '))
    .flatMap(line => commands.find(({ name }) => name === line) ?? [])[0]

/** Returns a group's default command if the group is followed only by flags. */
function findGroupDefault([group, next]: readonly string[]): CommandEntry | undefined {
  if (next !== undefined && (!next.startsWith('-') || isHelp(next))) return undefined
  return commands.find(({ name, isGroupDefault }) => isGroupDefault === true && name.split(' ')[0] === group)
}

async function runCommand(entry: CommandEntry, argv: readonly string[], io: Io): Promise<number> {
  const { command } = await entry.load()
  try {
    if (wantsHelp(command, argv)) {
      io.out(commandHelp(command, io.width))
      return 0
    }
    checkArgumentEncoding(argv)
    const flags = parseFlags(command.flags, argv, command.interspersed)
    const ignored = strayArguments(command, argv, flags.positional)
    if (ignored.length > 0) io.err(ignoredArgumentsNote(entry.name, ignored))
    return await command.run(flags, io)
  } catch (error) {
    // System errors are not bugs, so print them without a stack trace.
    if (!(error instanceof MusterError) && !/^E[A-Z0-9]+$/.test(errorCode(error) ?? '')) throw error
    io.err(errorLines('Error', error))
    if (errorCode(error) === 'EACCES') io.err(`  ${rootAdvice}\n`)
    if (error instanceof MusterError && error.code === 'USAGE')
      io.err(`  usage: muster ${command.usage}   (see muster ${entry.name} -h)\n`)
    return 1
  }
}

/** Node.js replaces invalid UTF-8 in arguments by U+FFFD. The error omits the argument, which may be a secret. */
function checkArgumentEncoding(argv: readonly string[]): void {
  const at = argv.findIndex(argument => argument.includes('\ufffd'))
  if (at >= 0)
    throw new MusterError('ENCODING', `argument ${at + 1} of the command is not UTF-8, or contains U+FFFD`, {
      hint: 'use a UTF-8 locale; pass a binary value as @FILE or on standard input',
    })
}

const helpFlag: FlagSpec = { name: 'h', aliases: ['help'], type: 'bool', help: '' }

function wantsHelp(command: CliCommand, argv: readonly string[]): boolean {
  if (command.runsProgram === true) return flagIsSet(parseFlags([helpFlag, ...command.flags], argv), 'h')
  return argv.some(word => ['-h', '-help', '--help'].includes(word))
}

async function help(argv: readonly string[], io: Io): Promise<number> {
  const entry = find(argv)
  if (entry !== undefined) io.out(commandHelp((await entry.load()).command, io.width))
  else if (groupIn(argv) !== undefined) io.out(groupHelp(groupIn(argv) ?? '', io.width))
  else if (argv.some(word => ['-all', '--all'].includes(word))) io.out(allCommands(io.width))
  else io.out(overview(io.width))
  return 0
}

/** Returns the longest command group that is a prefix of the arguments, such as `operator raft`. */
const groupIn = (argv: readonly string[]): string | undefined =>
  [2, 1]
    .filter(words => argv.length >= words)
    .map(words => argv.slice(0, words).join(' '))
    .find(line => commands.some(({ name }) => name.startsWith(`${line} `)))

function reportUnknownCommand(argv: readonly string[], io: Io): number {
  const [first = ''] = argv
  const group = groupIn(argv)
  if (group !== undefined) {
    const word = argv[group.split(' ').length]
    if (word !== undefined && isHelp(word)) {
      io.out(groupHelp(group, io.width))
      return 0
    }
    if (word === undefined) io.err(groupHelp(group, io.width))
    else
      io.err(
        `muster ${group} has no command "${word}".${suggestion(word, `${group} `)}\n  muster ${group} -h lists its commands\n`,
      )
    return 1
  }
  const advice = first.startsWith('-') ? ' Write the command first, and its options after it.' : suggestion(first, '')
  io.err(`"${first}" is not a muster command.${advice}\n  muster help -all lists all commands\n`)
  return 127
}

/** Returns a suggestion for the word after `prefix`, or '' if no command is similar. */
function suggestion(word: string, prefix: string): string {
  const words = commands
    .filter(({ name }) => name.startsWith(prefix))
    .map(({ name }) => name.slice(prefix.length).split(' ')[0] ?? '')
  const near = nearest(word, [...new Set(words)])
  return near === undefined ? '' : ` ${didYouMean(`muster ${prefix}${near}`)}`
}
