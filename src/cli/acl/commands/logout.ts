import { successful } from '../../../api-client/response.js'
import { runWithErrorPrefix } from '../command-errors.js'
import { agentFlags } from '../flags.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'

export const command: CliCommand = {
  usage: 'logout [options]',
  description: 'Deletes the current token, which must have been created by login.',
  examples: [['muster logout -token-file muster.token', 'at the end of a build']],
  flags: agentFlags,
  rejectsArguments: true,
  run: async (flags, io) =>
    runWithErrorPrefix(io, 'Error destroying token', async () => {
      const client = await ApiClient.connect(flags, io)
      successful(await client.request('POST', '/v1/acl/logout'))
    }),
}
