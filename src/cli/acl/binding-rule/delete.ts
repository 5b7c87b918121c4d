import { flagValue } from '../../../lib/process/flags.js'
import { deleteObject, fullId } from '../api.js'
import { runWithErrorPrefix, aclCommandError } from '../command-errors.js'
import { agentFlags, idFlag } from '../flags.js'
import { Client } from '../../api/client.js'
import type { Command } from '../../command.js'

export const command: Command = {
  usage: 'acl binding-rule delete [options]',
  description: 'Deletes a binding rule. Existing tokens keep what the rule granted them.',
  examples: [['muster acl binding-rule delete -id 9b01', 'by ID prefix']],
  flags: [idFlag('binding rule'), ...agentFlags],
  run: async (flags, io) => {
    const beginning = flagValue(flags, 'id') ?? ''
    return runWithErrorPrefix(io, `Error deleting binding rule ${JSON.stringify(beginning)}`, async () => {
      if (beginning === '') throw aclCommandError('Must specify the -id parameter')
      const client = await Client.connect(flags, io)
      const id = await fullId(client, 'rule', beginning)
      await deleteObject(client, `/v1/acl/binding-rule/${id}`)
      io.out(`Binding rule "${id}" deleted successfully\n`)
    })
  },
}
