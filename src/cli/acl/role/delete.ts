import { flagValue } from '../../../lib/process/flags.js'
import { deleteObject, idFromFlags } from '../api.js'
import { runWithErrorPrefix } from '../command-errors.js'
import { agentFlags, idFlag, nameFlag } from '../flags.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'

export const command: CliCommand = {
  usage: 'acl role delete [options]',
  description: 'Deletes a role. Tokens that link to it lose its permissions.',
  examples: [['muster acl role delete -name web', 'by name']],
  flags: [idFlag('role'), nameFlag('role'), ...agentFlags],
  run: async (flags, io) => {
    const label = JSON.stringify(flagValue(flags, 'id') ?? flagValue(flags, 'name') ?? '')
    return runWithErrorPrefix(io, `Error deleting role ${label}`, async () => {
      const client = await ApiClient.connect(flags, io)
      const id = await idFromFlags(client, 'role', flags)
      await deleteObject(client, `/v1/acl/role/${id}`)
      io.out(`Role "${id}" deleted successfully\n`)
    })
  },
}
