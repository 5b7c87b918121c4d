import { flagValue } from '../../../lib/process/flags.js'
import { runWithErrorPrefix } from '../command-errors.js'
import { objectFlags, stringFlag } from '../flags.js'
import { printObjects } from '../format-fields.js'
import type { ApiBindingRule } from '../objects.js'
import { bindingRuleEntry } from '../format-objects.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'
import { wantsJson } from '../../output/format.js'

export const command: CliCommand = {
  usage: 'acl binding-rule list [options]',
  description: 'Lists binding rules.',
  examples: [['muster acl binding-rule list -method ci', 'the rules of one auth method']],
  flags: [stringFlag('method', 'NAME', 'list only the rules of this auth method'), ...objectFlags],
  run: async (flags, io) =>
    runWithErrorPrefix(io, 'Failed to retrieve the binding rule list', async () => {
      wantsJson(flags)
      const client = await ApiClient.connect(flags, io)
      const query = { authmethod: flagValue(flags, 'method') }
      const rules = await client.get<readonly ApiBindingRule[]>('/v1/acl/binding-rules', query)
      printObjects(io, flags, rules, bindingRuleEntry)
    }),
}
