import { boolFlag, flagValue } from '../../../lib/process/flags.js'
import type { PolicyTemplateJson } from '../../../model/api/acl.js'
import { readObject } from '../api.js'
import { runWithErrorPrefix, aclCommandError } from '../command-errors.js'
import { agentFlags, nameFlag } from '../flags.js'
import { printObjects } from '../format-fields.js'
import { templateLines } from '../format-objects.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'
import { formatFlag, wantsJson } from '../../output/format.js'

export const command: CliCommand = {
  usage: 'acl templated-policy read [options]',
  description: 'Shows a policy template with its variables and rules.',
  examples: [['muster acl templated-policy read -name builtin/service', 'by name']],
  flags: [
    nameFlag('template'),
    boolFlag('meta', 'also show the JSON schema of the variables'),
    formatFlag,
    ...agentFlags,
  ],
  rejectsArguments: 'select one template with -name=NAME',
  run: async (flags, io) => {
    const name = flagValue(flags, 'name') ?? ''
    return runWithErrorPrefix(io, `Error reading templated policy ${JSON.stringify(name)}`, async () => {
      wantsJson(flags)
      if (name === '') throw aclCommandError('Must specify the -name parameter')
      const client = await ApiClient.connect(flags, io)
      const missing = `Templated policy not found with name ${JSON.stringify(name)}`
      const path = `/v1/acl/templated-policy/name/${encodeURIComponent(name)}`
      printObjects(io, flags, await readObject<PolicyTemplateJson>(client, path, missing), templateLines)
    })
  },
}
