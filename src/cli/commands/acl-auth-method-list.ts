import { runWithErrorPrefix } from '../acl/failing.js'
import { objectFlags } from '../acl/flags.js'
import { printObjects } from '../acl/lines.js'
import type { AuthMethod } from '../acl/objects.js'
import { authMethodEntry } from '../acl/shown.js'
import { Client } from '../client.js'
import type { Command } from '../command.js'
import { wantsJson } from '../format.js'

export const command: Command = {
  usage: 'acl auth-method list [options]',
  description: 'Lists all auth methods, without their configurations.',
  examples: [['muster acl auth-method list', 'all auth methods']],
  flags: objectFlags,
  run: async (flags, io) =>
    runWithErrorPrefix(io, 'Failed to retrieve the auth method list', async () => {
      wantsJson(flags)
      const client = await Client.connect(flags, io)
      printObjects(io, flags, await client.get<readonly AuthMethod[]>('/v1/acl/auth-methods'), authMethodEntry)
    }),
}
