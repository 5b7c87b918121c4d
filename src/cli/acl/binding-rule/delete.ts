import { flagValue } from '../../../lib/process/flags.js'
import { deleteObject, resolveId } from '../api.js'
import { runWithErrorPrefix, aclCommandError } from '../command-errors.js'
import { agentFlags, idFlag } from '../flags.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'

export const command: CliCommand = {
  usage: 'acl binding-rule delete [options]',
  description: 'Deletes a binding rule. Existing tokens keep what the rule granted them.',
  examples: [['muster acl binding-rule delete -id 9b01', 'by ID prefix']],
  flags: [idFlag('binding rule'), ...agentFlags],
  run: async (flags, io) => {
    const idPrefix = flagValue(flags, 'id') ?? ''
    return runWithErrorPrefix(io, `Error deleting binding rule ${JSON.stringify(idPrefix)}`, async () => {
      if (idPrefix === '') throw aclCommandError('Must specify the -id parameter')
      const client = await ApiClient.connect(flags, io)
      const id = await resolveId(client, 'rule', idPrefix)
      await deleteObject(client, `/v1/acl/binding-rule/${id}`)
      io.out(`Binding rule "${id}" deleted successfully\n`)
    })
  },
}
