import { ApiClient } from '../api/client.js'
import { clientFlags, serverFlags, tenancyFlags } from '../api/client-settings.js'
import { reportEmpty } from '../api/hidden-results.js'
import type { CliCommand } from '../command.js'
import { keyArgument, kvQuery } from './keys.js'

export const command: CliCommand = {
  usage: 'kv export [options] [PREFIX]',
  description:
    'Prints keys with their flags and base64-encoded values as JSON, for "muster kv import". Locks are not exported.',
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
    const { pairs, hidden, isFiltered } = await kvQuery(client, keyArgument(flags.positional[0]), { recurse: '' })
    if (pairs.length === 0) reportEmpty(io, hidden)
    else if (hidden !== undefined) io.err(`Warning: the export ${isFiltered ? 'is' : 'may be'} incomplete: ${hidden}\n`)
    // Build the JSON by hand because flags can exceed the range of a JavaScript number.
    const entries = pairs.map(
      ({ key, flags: number, value }) =>
        `\t{\n\t\t"key": ${JSON.stringify(key)},\n\t\t"flags": ${number},\n\t\t"value": "${value.toString('base64')}"\n\t}`,
    )
    io.out(entries.length === 0 ? '[]\n' : `[\n${entries.join(',\n')}\n]\n`)
    return 0
  },
}
