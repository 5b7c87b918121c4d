import { flagValue } from '../../../lib/process/flags.js'
import { readObject } from '../api.js'
import { runWithErrorPrefix, aclCommandError } from '../command-errors.js'
import { nameFlag, objectFlags } from '../flags.js'
import { printObjects } from '../format-fields.js'
import type { AuthMethod } from '../objects.js'
import { authMethodLines } from '../format-objects.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'
import { wantsJson } from '../../output/format.js'

export const command: CliCommand = {
  usage: 'acl auth-method read [options]',
  description: 'Shows an auth method with its configuration.',
  examples: [['muster acl auth-method read -name ci', 'by name']],
  flags: [nameFlag('auth method'), ...objectFlags],
  run: async (flags, io) => {
    const name = flagValue(flags, 'name') ?? ''
    return runWithErrorPrefix(io, `Error reading auth method ${JSON.stringify(name)}`, async () => {
      wantsJson(flags)
      if (name === '') throw aclCommandError('Must specify the -name parameter')
      const client = await ApiClient.connect(flags, io)
      const missing = `Auth method not found with name ${JSON.stringify(name)}`
      const path = `/v1/acl/auth-method/${encodeURIComponent(name)}`
      printObjects(io, flags, await readObject<AuthMethod>(client, path, missing), authMethodLines)
    })
  },
}
