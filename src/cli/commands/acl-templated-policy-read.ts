import { flagValue } from '../../common/flags.js'
import { readObject } from '../acl/api.js'
import { runWithErrorPrefix, aclCommandError } from '../acl/failing.js'
import { agentFlags, nameFlag } from '../acl/flags.js'
import { printObjects } from '../acl/lines.js'
import type { PolicyTemplate } from '../acl/objects.js'
import { templateLines } from '../acl/shown.js'
import { Client } from '../client.js'
import type { Command } from '../command.js'
import { formatFlag, wantsJson } from '../format.js'

export const command: Command = {
  usage: 'acl templated-policy read [options]',
  description: 'Shows a policy template with its variables and rules.',
  examples: [['muster acl templated-policy read -name builtin/service', 'by name']],
  flags: [nameFlag('template'), formatFlag, ...agentFlags],
  run: async (flags, io) => {
    const name = flagValue(flags, 'name') ?? ''
    return runWithErrorPrefix(io, `Error reading templated policy ${JSON.stringify(name)}`, async () => {
      wantsJson(flags)
      if (name === '') throw aclCommandError('Must specify the -name parameter')
      const client = await Client.connect(flags, io)
      const missing = `Templated policy not found with name ${JSON.stringify(name)}`
      const path = `/v1/acl/templated-policy/name/${encodeURIComponent(name)}`
      printObjects(io, flags, await readObject<PolicyTemplate>(client, path, missing), templateLines)
    })
  },
}
