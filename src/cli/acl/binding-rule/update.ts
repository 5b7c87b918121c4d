import { flagIsSet, flagValue } from '../../../lib/process/flags.js'
import { resolveId, putObject, readObject } from '../api.js'
import { bindingRuleFlags, bindingRuleFromFlags } from '../binding-rule-flags.js'
import { warnAboutDropped } from '../dropped.js'
import { runWithErrorPrefix, aclCommandError } from '../command-errors.js'
import { idFlag, objectFlags, boolFlag } from '../flags.js'
import { printObjects } from '../format-fields.js'
import type { ApiBindingRule } from '../objects.js'
import { bindingRuleLines } from '../format-objects.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'
import { wantsJson } from '../../output/format.js'

export const command: CliCommand = {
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
    const idPrefix = flagValue(flags, 'id') ?? ''
    return runWithErrorPrefix(io, `Error updating binding rule ${JSON.stringify(idPrefix)}`, async () => {
      wantsJson(flags)
      if (idPrefix === '') throw aclCommandError('Cannot update a binding rule without specifying the -id parameter')
      const client = await ApiClient.connect(flags, io)
      const id = await resolveId(client, 'rule', idPrefix)
      const missing = `Binding rule not found with ID ${JSON.stringify(id)}`
      const before = await readObject<ApiBindingRule>(client, `/v1/acl/binding-rule/${id}`, missing)
      const base = flagIsSet(flags, 'no-merge')
        ? { ID: id, AuthMethod: before.AuthMethod, BindType: 'service' }
        : before
      const body = { ...base, ...bindingRuleFromFlags(flags) }
      const rule = await putObject<ApiBindingRule>(client, `/v1/acl/binding-rule/${id}`, body)
      printObjects(io, flags, rule, bindingRuleLines)
      warnAboutDropped(io, before, rule, 'without -no-merge, fields that are not given stay')
    })
  },
}
