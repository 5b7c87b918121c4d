import { runWithErrorPrefix } from '../command-errors.js'
import { objectFlags } from '../flags.js'
import { printObjects } from '../format-fields.js'
import type { ApiRole } from '../objects.js'
import { roleEntry } from '../format-objects.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'
import { wantsJson } from '../../output/format.js'

export const command: CliCommand = {
  usage: 'acl role list [options]',
  description: 'Lists all roles.',
  examples: [['muster acl role list', 'all roles']],
  flags: objectFlags,
  run: async (flags, io) =>
    runWithErrorPrefix(io, 'Failed to retrieve the role list', async () => {
      wantsJson(flags)
      const client = await ApiClient.connect(flags, io)
      printObjects(io, flags, await client.get<readonly ApiRole[]>('/v1/acl/roles'), roleEntry)
    }),
}
