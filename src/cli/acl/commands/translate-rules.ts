import { MusterError } from '../../../lib/errors.js'
import { flagValue, stringFlag } from '../../../lib/process/flags.js'
import { translateLegacyRules } from '../../../policy/index.js'
import { accessorOf, resolveId, translatedRules } from '../api.js'
import { runWithErrorPrefix } from '../command-errors.js'
import { agentFlags } from '../flags.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'
import { readDataText } from '../../input/data-argument.js'

export const command: CliCommand = {
  usage: 'acl translate-rules [options] RULES',
  description:
    'Translates legacy ACL rules to the current syntax. RULES is @FILE, - for stdin, or the rules themselves. Contacts an agent only if you specify a token.',
  examples: [
    ['muster acl translate-rules @rules.hcl', 'from a file'],
    ['muster acl translate-rules -token-accessor 4be3', 'from a legacy token'],
  ],
  flags: [
    stringFlag('token-accessor', 'ID', 'translate the rules of the token with this accessor ID'),
    stringFlag('token-secret', 'ID', 'translate the rules of the token with this secret ID'),
    ...agentFlags,
  ],
  run: async (flags, io) => {
    const accessor = flagValue(flags, 'token-accessor')
    const secret = flagValue(flags, 'token-secret')
    return runWithErrorPrefix(io, 'Error translating rules', async () => {
      if (accessor === undefined && secret === undefined) {
        const [rules, ...more] = flags.positional
        if (rules === undefined || more.length > 0)
          throw new MusterError('USAGE', 'exactly one RULES argument is required')
        io.out(`${translateLegacyRules(await readDataText(rules, io))}\n`)
        return
      }
      if (flags.positional.length > 0) throw new MusterError('USAGE', 'specify either RULES or a token, not both')
      const client = await ApiClient.connect(flags, io)
      const id =
        accessor === undefined ? await accessorOf(client, secret ?? '') : await resolveId(client, 'token', accessor)
      io.out(`${await translatedRules(client, id)}\n`)
    })
  },
}
