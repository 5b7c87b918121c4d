import { boolFlag, flagIsSet, flagValue, stringFlag, type ParsedFlags } from '../../lib/process/flags.js'
import { ApiClient } from '../api/client.js'
import { clientFlags, serverFlags, tenancyFlags } from '../api/client-settings.js'
import type { CliCommand } from '../command.js'
import { allFlag, checkAllFlag } from './all-flag.js'
import { keyArgument, kvWrite } from '../../api-client/kv.js'

export const command: CliCommand = {
  usage: 'kv delete [options] KEY_OR_PREFIX',
  description: 'Deletes a key, or with -recurse all keys with a prefix. Succeeds even if the key does not exist.',
  examples: [
    ['muster kv delete app/color', 'one key'],
    ['muster kv delete -recurse app/', 'all keys with a prefix'],
    ['muster kv delete -recurse -all', 'every key'],
    ['muster kv delete -cas -modify-index=42 app/color', 'only if the key has not changed'],
  ],
  flags: [
    boolFlag('cas', "delete only if the key's ModifyIndex is -modify-index"),
    stringFlag('modify-index', 'N', 'expected ModifyIndex, for -cas'),
    boolFlag('recurse', 'delete all keys that begin with the prefix'),
    allFlag,
    ...clientFlags,
    ...serverFlags,
    ...tenancyFlags,
  ],
  async run(flags, io) {
    const key = keyArgument(flags.positional[0])
    const usageError = validateUsage(flags, key)
    if (usageError !== undefined) {
      io.err(`${usageError}\n`)
      return 1
    }
    if (flagIsSet(flags, 'recurse')) checkAllFlag(flags, flags.positional[0] ?? '')
    const client = await ApiClient.connect(flags, io)
    if (flagIsSet(flags, 'recurse')) {
      await kvWrite(client, 'DELETE', key, { recurse: '' })
      io.out(`Success! Deleted keys with prefix: ${key}\n`)
      return 0
    }
    if (
      await kvWrite(client, 'DELETE', key, flagIsSet(flags, 'cas') ? { cas: flagValue(flags, 'modify-index') } : {})
    ) {
      io.out(`Success! Deleted key: ${key}\n`)
      return 0
    }
    io.err(`Error! Did not delete key ${key}: CAS failed\n`)
    return 1
  },
}

function validateUsage(flags: ParsedFlags, key: string): string | undefined {
  const cas = flagIsSet(flags, 'cas')
  const recurse = flagIsSet(flags, 'recurse')
  const index = flagValue(flags, 'modify-index')
  if (flagIsSet(flags, 'all') && !recurse) return 'Cannot specify -all without -recurse!'
  if (key === '' && !recurse) return 'Error! Missing KEY argument'
  if (flags.positional.length > 1) return `Error! Too many arguments (expected 1, got ${flags.positional.length})`
  if (cas && recurse) return 'Cannot specify both -cas and -recurse!'
  if (!cas && index !== undefined) return 'Cannot specify -modify-index without -cas!'
  if (cas && (index === undefined || !/^\d+$/.test(index) || Number(index) === 0))
    return 'Must specify a -modify-index greater than 0 with -cas!'
  return undefined
}
