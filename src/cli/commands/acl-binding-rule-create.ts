import { flagValue } from '../../common/flags.js'
import { putObject } from '../acl/api.js'
import { bindingRuleFlags, bindingRuleFromFlags } from '../acl/binding-rule-flags.js'
import { runWithErrorPrefix, aclCommandError } from '../acl/failing.js'
import { objectFlags, stringFlag } from '../acl/flags.js'
import { printObjects } from '../acl/lines.js'
import type { BindingRule } from '../acl/objects.js'
import { bindingRuleLines } from '../acl/shown.js'
import { Client } from '../client.js'
import type { Command } from '../command.js'
import { wantsJson } from '../format.js'

export const command: Command = {
  usage: 'acl binding-rule create [options]',
  description: 'Creates a binding rule, which grants a role or identity to clients that log in with an auth method.',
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
