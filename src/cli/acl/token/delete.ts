import { flagValue } from '../../../lib/process/flags.js'
import { deleteObject, resolveId } from '../api.js'
import { runWithErrorPrefix, aclCommandError } from '../command-errors.js'
import { agentFlags, tokenIdFlag } from '../flags.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'

export const command: CliCommand = {
  usage: 'acl token delete [options]',
  description: 'Deletes a token. Further requests that use it are denied.',
  examples: [['muster acl token delete -id 4be3', 'by accessor ID prefix']],
  flags: [tokenIdFlag, ...agentFlags],
  run: async (flags, io) => {
    const idPrefix = flagValue(flags, 'id') ?? ''
    return runWithErrorPrefix(io, `Error deleting token ${JSON.stringify(idPrefix)}`, async () => {
      if (idPrefix === '') throw aclCommandError('Must specify the -id parameter')
      const client = await ApiClient.connect(flags, io)
      const id = await resolveId(client, 'token', idPrefix)
      await deleteObject(client, `/v1/acl/token/${id}`)
      io.out(`Token "${id}" deleted successfully\n`)
    })
  },
}
