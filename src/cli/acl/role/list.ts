import { runWithErrorPrefix } from '../command-errors.js'
import { objectFlags } from '../flags.js'
import { printObjects } from '../format-fields.js'
import type { Role } from '../objects.js'
import { roleEntry } from '../format-objects.js'
import { Client } from '../../api/client.js'
import type { Command } from '../../command.js'
import { wantsJson } from '../../output/format.js'

export const command: Command = {
  usage: 'acl role list [options]',
  description: 'Lists all roles.',
  examples: [['muster acl role list', 'all roles']],
  flags: objectFlags,
  run: async (flags, io) =>
    runWithErrorPrefix(io, 'Failed to retrieve the role list', async () => {
      wantsJson(flags)
      const client = await Client.connect(flags, io)
      printObjects(io, flags, await client.get<readonly Role[]>('/v1/acl/roles'), roleEntry)
    }),
}
