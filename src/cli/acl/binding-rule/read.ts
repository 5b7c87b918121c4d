import { flagValue } from '../../../lib/process/flags.js'
import { fullId, readObject } from '../api.js'
import { runWithErrorPrefix, aclCommandError } from '../command-errors.js'
import { idFlag, objectFlags } from '../flags.js'
import { printObjects } from '../format-fields.js'
import type { BindingRule } from '../objects.js'
import { bindingRuleLines } from '../format-objects.js'
import { Client } from '../../api/client.js'
import type { Command } from '../../command.js'
import { wantsJson } from '../../output/format.js'

export const command: Command = {
  usage: 'acl binding-rule read [options]',
  description: 'Shows a binding rule.',
  examples: [['muster acl binding-rule read -id 9b01', 'by ID prefix']],
  flags: [idFlag('binding rule'), ...objectFlags],
  run: async (flags, io) => {
    const beginning = flagValue(flags, 'id') ?? ''
    return runWithErrorPrefix(io, `Error reading binding rule ${JSON.stringify(beginning)}`, async () => {
      wantsJson(flags)
      if (beginning === '') throw aclCommandError('Must specify the -id parameter')
      const client = await Client.connect(flags, io)
      const id = await fullId(client, 'rule', beginning)
      const missing = `Binding rule not found with ID ${JSON.stringify(id)}`
      const rule = await readObject<BindingRule>(client, `/v1/acl/binding-rule/${id}`, missing)
      printObjects(io, flags, rule, bindingRuleLines)
    })
  },
}
