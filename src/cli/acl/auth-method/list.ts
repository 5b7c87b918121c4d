import { runWithErrorPrefix } from '../command-errors.js'
import { objectFlags } from '../flags.js'
import { printObjects } from '../format-fields.js'
import type { AuthMethod } from '../objects.js'
import { authMethodEntry } from '../format-objects.js'
import { Client } from '../../api/client.js'
import type { Command } from '../../command.js'
import { wantsJson } from '../../output/format.js'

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
