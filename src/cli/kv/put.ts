import type { ApiQuery } from '../../api-client/types.js'
import { boolFlag, flagIsSet, flagValue, stringFlag, type ParsedFlags } from '../../lib/process/flags.js'
import { ApiClient } from '../api/client.js'
import { clientFlags, serverFlags, tenancyFlags } from '../api/client-settings.js'
import type { CliCommand } from '../command.js'
import { unwrapBase64, readData, readDataText } from '../input/data-argument.js'
import { keyArgument, kvWrite } from '../../api-client/kv.js'

export const command: CliCommand = {
  usage: 'kv put [options] KEY [DATA]',
  description:
    'Writes a key. DATA is the value itself, @FILE to read a file, or - to read stdin. Without DATA the value is empty.',
  examples: [
    ['muster kv put app/color blue', 'a value'],
    ['muster kv put app/logo @logo.png', 'a file'],
    ['muster kv put -cas -modify-index=42 app/color red', 'only if the key has not changed'],
    ['muster kv put -acquire -session=ID app/leader n1', 'acquire a lock'],
  ],
  flags: [
    boolFlag('acquire', 'acquire the lock on the key; requires -session'),
    boolFlag('base64', 'DATA is in base64'),
    boolFlag('cas', "write only if the key's ModifyIndex is -modify-index"),
    stringFlag('flags', 'N', 'unsigned 64-bit integer to store with the value'),
    stringFlag('modify-index', 'N', 'with -cas; 0 means that the key must not exist (default 0)'),
    boolFlag('release', 'release the lock on the key; requires -session'),
    stringFlag('session', 'ID', 'session that acquires or releases the lock'),
    ...clientFlags,
    ...serverFlags,
    ...tenancyFlags,
  ],
  async run(flags, io) {
    const [name, argument = ''] = flags.positional
    const key = keyArgument(name)
    const usageError = validateUsage(flags, key)
    if (usageError !== undefined) {
      io.err(`Error! ${usageError}\n`)
      return 1
    }
    const data = flagIsSet(flags, 'base64')
      ? unwrapBase64(await readDataText(argument, io))
      : await readData(argument, io)
    if (data === undefined) {
      io.err('Error! Cannot base 64 decode data\n')
      return 1
    }
    if (await kvWrite(await ApiClient.connect(flags, io), 'PUT', key, query(flags), data)) {
      io.out(
        flagIsSet(flags, 'acquire')
          ? `Success! Lock acquired on: ${key}\n`
          : flagIsSet(flags, 'release')
            ? `Success! Lock released on: ${key}\n`
            : `Success! Data written to: ${key}\n`,
      )
      return 0
    }
    io.err(`Error! ${failureMessage(flags, key)}\n`)
    return 1
  },
}

function validateUsage(flags: ParsedFlags, key: string): string | undefined {
  const modes = ['acquire', 'cas', 'release'].filter(name => flagIsSet(flags, name))
  if (key === '') return 'Missing KEY argument'
  if (flags.positional.length > 2) return `Too many arguments (expected 1 or 2, got ${flags.positional.length})`
  if (modes.length > 1) return `Cannot specify both -${modes[0]} and -${modes[1]}`
  for (const name of ['flags', 'modify-index'])
    if (!/^\d+$/.test(flagValue(flags, name) ?? '0')) return `-${name} must be a whole number`
  const hasOnly = (name: string, ...modeFlags: readonly string[]): boolean =>
    (flagValue(flags, name) ?? '') !== '' && !modeFlags.some(mode => flags.values.has(mode))
  if (hasOnly('modify-index', 'cas')) return 'Cannot specify -modify-index without -cas'
  if (hasOnly('session', 'acquire', 'release')) return 'Cannot specify -session without -acquire or -release'
  const locks = flagIsSet(flags, 'acquire') || flagIsSet(flags, 'release')
  return locks && (flagValue(flags, 'session') ?? '') === ''
    ? 'Missing -session (required with -acquire and -release)'
    : undefined
}

function query(flags: ParsedFlags): ApiQuery {
  const session = flagValue(flags, 'session')
  return {
    flags: flagValue(flags, 'flags'),
    cas: flagIsSet(flags, 'cas') ? (flagValue(flags, 'modify-index') ?? '0') : undefined,
    acquire: flagIsSet(flags, 'acquire') ? session : undefined,
    release: flagIsSet(flags, 'release') ? session : undefined,
  }
}

function failureMessage(flags: ParsedFlags, key: string): string {
  if (flagIsSet(flags, 'acquire')) return 'Did not acquire lock'
  if (flagIsSet(flags, 'release')) return 'Did not release lock'
  return Number(flagValue(flags, 'modify-index') ?? '0') === 0
    ? `Did not write to ${key}: CAS performed with index=0 and key already exists.`
    : `Did not write to ${key}: CAS failed`
}
