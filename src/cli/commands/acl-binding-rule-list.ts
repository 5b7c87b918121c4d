import { flagValue } from '../../common/flags.js'
import { runWithErrorPrefix } from '../acl/failing.js'
import { objectFlags, stringFlag } from '../acl/flags.js'
import { printObjects } from '../acl/lines.js'
import type { BindingRule } from '../acl/objects.js'
import { bindingRuleEntry } from '../acl/shown.js'
import { Client } from '../client.js'
import type { Command } from '../command.js'
import { wantsJson } from '../format.js'

export const command: Command = {
  usage: 'acl binding-rule list [options]',
  description: 'Lists binding rules.',
  examples: [['muster acl binding-rule list -method ci', 'the rules of one auth method']],
  flags: [stringFlag('method', 'NAME', 'list only the rules of this auth method'), ...objectFlags],
  run: async (flags, io) =>
    runWithErrorPrefix(io, 'Failed to retrieve the binding rule list', async () => {
      wantsJson(flags)
      const client = await Client.connect(flags, io)
      const query = { authmethod: flagValue(flags, 'method') }
      const rules = await client.get<readonly BindingRule[]>('/v1/acl/binding-rules', query)
      printObjects(io, flags, rules, bindingRuleEntry)
    }),
}
