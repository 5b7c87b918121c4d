import { flagValue } from '../../../lib/process/flags.js'
import { putObject } from '../api.js'
import { bindingRuleFlags, bindingRuleFromFlags } from '../binding-rule-flags.js'
import { runWithErrorPrefix, aclCommandError } from '../command-errors.js'
import { objectFlags, stringFlag } from '../flags.js'
import { printObjects } from '../format-fields.js'
import type { BindingRule } from '../objects.js'
import { bindingRuleLines } from '../format-objects.js'
import { Client } from '../../api/client.js'
import type { Command } from '../../command.js'
import { wantsJson } from '../../output/format.js'

export const command: Command = {
  usage: 'acl binding-rule create [options]',
  description:
    'Creates a binding rule, which grants a role, policy or identity to clients that log in with an auth method.',
  examples: [
    [
      'muster acl binding-rule create -method ci -bind-type role -bind-name deploy -selector "value.team == ops"',
      'grant a role to matching identities',
    ],
  ],
  flags: [stringFlag('method', 'NAME', 'the auth method (required)'), ...bindingRuleFlags, ...objectFlags],
  run: async (flags, io) =>
    runWithErrorPrefix(io, 'Failed to create new binding rule', async () => {
      wantsJson(flags)
      const method = flagValue(flags, 'method') ?? ''
      if (method === '') throw aclCommandError("Missing required '-method' flag")
      if ((flagValue(flags, 'bind-name') ?? '') === '') throw aclCommandError("Missing required '-bind-name' flag")
      const client = await Client.connect(flags, io)
      const body = { AuthMethod: method, BindType: 'service', ...bindingRuleFromFlags(flags) }
      printObjects(io, flags, await putObject<BindingRule>(client, '/v1/acl/binding-rule', body), bindingRuleLines)
    }),
}
