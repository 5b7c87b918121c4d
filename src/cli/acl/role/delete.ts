import { flagValue } from '../../../lib/process/flags.js'
import { deleteObject, namedId } from '../api.js'
import { runWithErrorPrefix } from '../command-errors.js'
import { agentFlags, idFlag, nameFlag } from '../flags.js'
import { Client } from '../../api/client.js'
import type { Command } from '../../command.js'

export const command: Command = {
  usage: 'acl role delete [options]',
  description: 'Deletes a role. Tokens that link to it lose its permissions.',
  examples: [['muster acl role delete -name web', 'by name']],
  flags: [idFlag('role'), nameFlag('role'), ...agentFlags],
  run: async (flags, io) => {
    const shown = JSON.stringify(flagValue(flags, 'id') ?? flagValue(flags, 'name') ?? '')
    return runWithErrorPrefix(io, `Error deleting role ${shown}`, async () => {
      const client = await Client.connect(flags, io)
      const id = await namedId(client, 'role', flags)
      await deleteObject(client, `/v1/acl/role/${id}`)
      io.out(`Role "${id}" deleted successfully\n`)
    })
  },
}
