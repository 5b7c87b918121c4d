import { flagValue } from '../../../lib/process/flags.js'
import { deleteObject, namedId } from '../api.js'
import { runWithErrorPrefix } from '../command-errors.js'
import { agentFlags, idFlag, nameFlag } from '../flags.js'
import { Client } from '../../api/client.js'
import type { Command } from '../../command.js'

export const command: Command = {
  usage: 'acl policy delete [options]',
  description: 'Deletes a policy. Tokens and roles that link to it lose its permissions.',
  examples: [['muster acl policy delete -name kv-read', 'by name']],
  flags: [idFlag('policy'), nameFlag('policy'), ...agentFlags],
  run: async (flags, io) => {
    const shown = JSON.stringify(flagValue(flags, 'id') ?? flagValue(flags, 'name') ?? '')
    return runWithErrorPrefix(io, `Error deleting policy ${shown}`, async () => {
      const client = await Client.connect(flags, io)
      const id = await namedId(client, 'policy', flags)
      await deleteObject(client, `/v1/acl/policy/${id}`)
      io.out(`Policy "${id}" deleted successfully\n`)
    })
  },
}
