import { flagIsSet, flagValue } from '../../../lib/process/flags.js'
import { fullId, putObject, readObject } from '../api.js'
import { bindingRuleFlags, bindingRuleFromFlags } from '../binding-rule-flags.js'
import { warnOfDropped } from '../dropped.js'
import { runWithErrorPrefix, aclCommandError } from '../command-errors.js'
import { idFlag, objectFlags, boolFlag } from '../flags.js'
import { printObjects } from '../format-fields.js'
import type { BindingRule } from '../objects.js'
import { bindingRuleLines } from '../format-objects.js'
import { Client } from '../../api/client.js'
import type { Command } from '../../command.js'
import { wantsJson } from '../../output/format.js'

export const command: Command = {
  usage: 'acl binding-rule update [options]',
  description: 'Changes a binding rule: what is given takes the place of what there was, all else stays.',
  examples: [['muster acl binding-rule update -id 9b01 -bind-type role -bind-name deploy', 'bind a different role']],
  flags: [
    idFlag('binding rule'),
    boolFlag('no-merge', 'clear the fields that are not specified'),
    ...bindingRuleFlags,
    ...objectFlags,
  ],
  run: async (flags, io) => {
    const beginning = flagValue(flags, 'id') ?? ''
    return runWithErrorPrefix(io, `Error updating binding rule ${JSON.stringify(beginning)}`, async () => {
      wantsJson(flags)
      if (beginning === '') throw aclCommandError('Cannot update a binding rule without specifying the -id parameter')
      const client = await Client.connect(flags, io)
      const id = await fullId(client, 'rule', beginning)
      const missing = `Binding rule not found with ID ${JSON.stringify(id)}`
      const before = await readObject<BindingRule>(client, `/v1/acl/binding-rule/${id}`, missing)
      const kept = flagIsSet(flags, 'no-merge')
        ? { ID: id, AuthMethod: before.AuthMethod, BindType: 'service' }
        : before
      const body = { ...kept, ...bindingRuleFromFlags(flags) }
      const rule = await putObject<BindingRule>(client, `/v1/acl/binding-rule/${id}`, body)
      printObjects(io, flags, rule, bindingRuleLines)
      warnOfDropped(io, before, rule, 'without -no-merge, fields that are not given stay')
    })
  },
}
