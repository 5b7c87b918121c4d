import { flagValue } from '../../../lib/process/flags.js'
import { deleteObject } from '../api.js'
import { runWithErrorPrefix, aclCommandError } from '../command-errors.js'
import { agentFlags, nameFlag } from '../flags.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'

export const command: CliCommand = {
  usage: 'acl auth-method delete [options]',
  description: 'Deletes an auth method, its binding rules and the tokens created by logging in with it.',
  examples: [['muster acl auth-method delete -name ci', 'by name']],
  flags: [nameFlag('auth method'), ...agentFlags],
  run: async (flags, io) => {
    const name = flagValue(flags, 'name') ?? ''
    return runWithErrorPrefix(io, `Error deleting auth method ${JSON.stringify(name)}`, async () => {
      if (name === '') throw aclCommandError('Must specify the -name parameter')
      const client = await ApiClient.connect(flags, io)
      await deleteObject(client, `/v1/acl/auth-method/${encodeURIComponent(name)}`)
      io.out(`Auth method "${name}" deleted successfully\n`)
    })
  },
}
