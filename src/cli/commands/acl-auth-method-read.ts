import { flagValue } from '../../common/flags.js'
import { readObject } from '../acl/api.js'
import { runWithErrorPrefix, aclCommandError } from '../acl/failing.js'
import { nameFlag, objectFlags } from '../acl/flags.js'
import { printObjects } from '../acl/lines.js'
import type { AuthMethod } from '../acl/objects.js'
import { authMethodLines } from '../acl/shown.js'
import { Client } from '../client.js'
import type { Command } from '../command.js'
import { wantsJson } from '../format.js'

export const command: Command = {
  usage: 'acl auth-method read [options]',
  description: 'Shows an auth method with its configuration.',
  examples: [['muster acl auth-method read -name ci', 'by name']],
  flags: [nameFlag('auth method'), ...objectFlags],
  run: async (flags, io) => {
    const name = flagValue(flags, 'name') ?? ''
    return runWithErrorPrefix(io, `Error reading auth method ${JSON.stringify(name)}`, async () => {
      wantsJson(flags)
      if (name === '') throw aclCommandError('Must specify the -name parameter')
      const client = await Client.connect(flags, io)
      const missing = `Auth method not found with name ${JSON.stringify(name)}`
      const path = `/v1/acl/auth-method/${encodeURIComponent(name)}`
      printObjects(io, flags, await readObject<AuthMethod>(client, path, missing), authMethodLines)
    })
  },
}
