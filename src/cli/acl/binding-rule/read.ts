import { flagValue } from '../../../lib/process/flags.js'
import { resolveId, readObject } from '../api.js'
import { runWithErrorPrefix, aclCommandError } from '../command-errors.js'
import { idFlag, objectFlags } from '../flags.js'
import { printObjects } from '../format-fields.js'
import type { ApiBindingRule } from '../objects.js'
import { bindingRuleLines } from '../format-objects.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'
import { wantsJson } from '../../output/format.js'

export const command: CliCommand = {
  usage: 'acl binding-rule read [options]',
  description: 'Shows a binding rule.',
  examples: [['muster acl binding-rule read -id 9b01', 'by ID prefix']],
  flags: [idFlag('binding rule'), ...objectFlags],
  run: async (flags, io) => {
    const idPrefix = flagValue(flags, 'id') ?? ''
    return runWithErrorPrefix(io, `Error reading binding rule ${JSON.stringify(idPrefix)}`, async () => {
      wantsJson(flags)
      if (idPrefix === '') throw aclCommandError('Must specify the -id parameter')
      const client = await ApiClient.connect(flags, io)
      const id = await resolveId(client, 'rule', idPrefix)
      const missing = `Binding rule not found with ID ${JSON.stringify(id)}`
      const rule = await readObject<ApiBindingRule>(client, `/v1/acl/binding-rule/${id}`, missing)
      printObjects(io, flags, rule, bindingRuleLines)
    })
  },
}
