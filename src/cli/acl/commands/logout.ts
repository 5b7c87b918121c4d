import { runWithErrorPrefix } from '../command-errors.js'
import { agentFlags } from '../flags.js'
import { Client, unexpected } from '../../api/client.js'
import type { Command } from '../../command.js'

export const command: Command = {
  usage: 'logout [options]',
  description: 'Deletes the current token, which must have been created by login.',
  examples: [['muster logout -token-file muster.token', 'at the end of a build']],
  flags: agentFlags,
  rejectsArguments: true,
  run: async (flags, io) =>
    runWithErrorPrefix(io, 'Error destroying token', async () => {
      const client = await Client.connect(flags, io)
      const response = await client.request('POST', '/v1/acl/logout')
      if (response.status !== 200) throw unexpected(response)
    }),
}
