import { flagValue } from '../../../lib/process/flags.js'
import { deleteObject, idFromFlags } from '../api.js'
import { runWithErrorPrefix } from '../command-errors.js'
import { agentFlags, idFlag, nameFlag } from '../flags.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'

export const command: CliCommand = {
  usage: 'acl policy delete [options]',
  description: 'Deletes a policy. Tokens and roles that link to it lose its permissions.',
  examples: [['muster acl policy delete -name kv-read', 'by name']],
  flags: [idFlag('policy'), nameFlag('policy'), ...agentFlags],
  run: async (flags, io) => {
    const label = JSON.stringify(flagValue(flags, 'id') ?? flagValue(flags, 'name') ?? '')
    return runWithErrorPrefix(io, `Error deleting policy ${label}`, async () => {
      const client = await ApiClient.connect(flags, io)
      const id = await idFromFlags(client, 'policy', flags)
      await deleteObject(client, `/v1/acl/policy/${id}`)
      io.out(`Policy "${id}" deleted successfully\n`)
    })
  },
}
