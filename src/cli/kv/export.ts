import { MusterError } from '../../lib/errors.js'
import { ApiClient } from '../api/client.js'
import { clientFlags, serverFlags, tenancyFlags } from '../api/client-settings.js'
import type { CliCommand } from '../command.js'
import { flagsOf, isWholeStore, keyArgument, kvRows } from '../../api-client/kv.js'

export const command: CliCommand = {
  usage: 'kv export [options] [PREFIX]',
  description:
    'Prints keys with their flags and base64-encoded values as JSON, for "muster kv import". Locks are not exported.',
  exits: [
    [0, 'the keys were exported; if ACLs hide only some of the keys under PREFIX, a warning says so'],
    [1, 'the request failed, or ACLs hide any key of the whole store, or all keys under PREFIX'],
  ],
  examples: [
    ['muster kv export > backup.json', 'every key'],
    ['muster kv export app/', 'keys with a prefix'],
  ],
  flags: [...clientFlags, ...serverFlags, ...tenancyFlags],
  async run(flags, io) {
    if (flags.positional.length > 1) {
      io.err(`Error! Too many arguments (expected 1, got ${flags.positional.length})\n`)
      return 1
    }
    const client = await ApiClient.connect(flags, io)
    const prefix = keyArgument(flags.positional[0])
    const { pairs, hidden, isFiltered } = await kvRows(client, prefix, { recurse: '' })
    // Build the JSON by hand because flags can exceed the range of a JavaScript number.
    const entries = pairs.map(
      row =>
        `\t{\n\t\t"key": ${JSON.stringify(row.Key)},\n\t\t"flags": ${flagsOf(row)},\n\t\t"value": ${JSON.stringify(row.Value ?? '')}\n\t}`,
    )
    io.out(entries.length === 0 ? '[]\n' : `[\n${entries.join(',\n')}\n]\n`)
    if (hidden === undefined) return 0
    const message = `the export ${isFiltered ? 'is' : 'may be'} incomplete: ${hidden}`
    if (pairs.length === 0 || isWholeStore(prefix))
      throw new MusterError('CLI_ANSWER', message, {
        hint: `use a token that has key_prefix ${JSON.stringify(prefix)} { policy = "read" }, or export a prefix that this token may read`,
      })
    io.err(`Warning: ${message}\n`)
    return 0
  },
}
