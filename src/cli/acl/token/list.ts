import { runWithErrorPrefix } from '../command-errors.js'
import { objectFlags } from '../flags.js'
import { printObjects } from '../format-fields.js'
import type { ApiToken } from '../objects.js'
import { tokenEntry } from '../format-objects.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'
import { wantsJson } from '../../output/format.js'

export const command: CliCommand = {
  usage: 'acl token list [options]',
  description: 'Lists all tokens. Secrets are shown only with acl:write permission.',
  examples: [['muster acl token list', 'all tokens']],
  flags: objectFlags,
  run: async (flags, io) =>
    runWithErrorPrefix(io, 'Failed to retrieve the token list', async () => {
      wantsJson(flags)
      const client = await ApiClient.connect(flags, io)
      printObjects(io, flags, await client.get<readonly ApiToken[]>('/v1/acl/tokens'), tokenEntry, '\n')
    }),
}
