import { runWithErrorPrefix } from '../command-errors.js'
import { objectFlags } from '../flags.js'
import { printObjects } from '../format-fields.js'
import type { AuthMethod } from '../objects.js'
import { authMethodEntry } from '../format-objects.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'
import { wantsJson } from '../../output/format.js'

export const command: CliCommand = {
  usage: 'acl auth-method list [options]',
  description: 'Lists all auth methods, without their configurations.',
  examples: [['muster acl auth-method list', 'all auth methods']],
  flags: objectFlags,
  run: async (flags, io) =>
    runWithErrorPrefix(io, 'Failed to retrieve the auth method list', async () => {
      wantsJson(flags)
      const client = await ApiClient.connect(flags, io)
      printObjects(io, flags, await client.get<readonly AuthMethod[]>('/v1/acl/auth-methods'), authMethodEntry)
    }),
}
