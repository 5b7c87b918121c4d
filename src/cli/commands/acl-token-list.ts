import { runWithErrorPrefix } from '../acl/failing.js'
import { objectFlags } from '../acl/flags.js'
import { printObjects } from '../acl/lines.js'
import type { Token } from '../acl/objects.js'
import { tokenEntry } from '../acl/shown.js'
import { Client } from '../client.js'
import type { Command } from '../command.js'
import { wantsJson } from '../format.js'

export const command: Command = {
  usage: 'acl token list [options]',
  description: 'Lists all tokens. Secrets are shown only with acl:write permission.',
  examples: [['muster acl token list', 'all tokens']],
  flags: objectFlags,
  run: async (flags, io) =>
    runWithErrorPrefix(io, 'Failed to retrieve the token list', async () => {
      wantsJson(flags)
      const client = await Client.connect(flags, io)
      printObjects(io, flags, await client.get<readonly Token[]>('/v1/acl/tokens'), tokenEntry, '\n')
    }),
}
