import { flagValue } from '../../../lib/process/flags.js'
import { deleteObject, fullId } from '../api.js'
import { runWithErrorPrefix, aclCommandError } from '../command-errors.js'
import { agentFlags, tokenIdFlag } from '../flags.js'
import { Client } from '../../api/client.js'
import type { Command } from '../../command.js'

export const command: Command = {
  usage: 'acl token delete [options]',
  description: 'Deletes a token. Further requests that use it are denied.',
  examples: [['muster acl token delete -id 4be3', 'by accessor ID prefix']],
  flags: [tokenIdFlag, ...agentFlags],
  run: async (flags, io) => {
    const beginning = flagValue(flags, 'id') ?? ''
    return runWithErrorPrefix(io, `Error deleting token ${JSON.stringify(beginning)}`, async () => {
      if (beginning === '') throw aclCommandError('Must specify the -id parameter')
      const client = await Client.connect(flags, io)
      const id = await fullId(client, 'token', beginning)
      await deleteObject(client, `/v1/acl/token/${id}`)
      io.out(`Token "${id}" deleted successfully\n`)
    })
  },
}
