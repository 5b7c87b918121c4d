import { runWithErrorPrefix } from '../acl/failing.js'
import { objectFlags } from '../acl/flags.js'
import { printObjects } from '../acl/lines.js'
import type { Role } from '../acl/objects.js'
import { roleEntry } from '../acl/shown.js'
import { Client } from '../client.js'
import type { Command } from '../command.js'
import { wantsJson } from '../format.js'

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
