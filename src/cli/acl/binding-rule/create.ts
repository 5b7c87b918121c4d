import { flagValue } from '../../../lib/process/flags.js'
import { putObject } from '../api.js'
import { bindingRuleFlags, bindingRuleFromFlags } from '../binding-rule-flags.js'
import { runWithErrorPrefix, aclCommandError } from '../command-errors.js'
import { objectFlags, stringFlag } from '../flags.js'
import { printObjects } from '../format-fields.js'
import type { ApiBindingRule } from '../objects.js'
import { bindingRuleLines } from '../format-objects.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'
import { wantsJson } from '../../output/format.js'

export const command: CliCommand = {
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
      const client = await ApiClient.connect(flags, io)
      const body = { AuthMethod: method, BindType: 'service', ...bindingRuleFromFlags(flags) }
      printObjects(io, flags, await putObject<ApiBindingRule>(client, '/v1/acl/binding-rule', body), bindingRuleLines)
    }),
}
