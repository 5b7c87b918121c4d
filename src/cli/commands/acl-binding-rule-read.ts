import { flagValue } from '../../common/flags.js'
import { fullId, readObject } from '../acl/api.js'
import { runWithErrorPrefix, aclCommandError } from '../acl/failing.js'
import { idFlag, objectFlags } from '../acl/flags.js'
import { printObjects } from '../acl/lines.js'
import type { BindingRule } from '../acl/objects.js'
import { bindingRuleLines } from '../acl/shown.js'
import { Client } from '../client.js'
import type { Command } from '../command.js'
import { wantsJson } from '../format.js'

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
