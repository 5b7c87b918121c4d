import { flagIsSet, flagValue, selectorFlag, stringFlag } from '../../lib/process/flags.js'
import type { BindingRuleJson } from '../../model/api/acl.js'
import { resolveId } from './api.js'
import { bindingRuleFlags, bindingRuleFromFlags } from './binding-rule-flags.js'
import { idFlag, noMergeFlag } from './flags.js'
import { bindingRuleEntry, bindingRuleLines } from './format-objects.js'
import {
  createCommand,
  deleteCommand,
  flagText,
  listCommand,
  printWith,
  readCommand,
  updateCommand,
  type ObjectKind,
} from './object-commands.js'

const bindingRule: ObjectKind<BindingRuleJson> = {
  noun: 'binding rule',
  listPath: '/v1/acl/binding-rules',
  selectors: [idFlag('binding rule')],
  resolve: ({ client, flags }) => resolveId(client, 'rule', flagText(flags, 'id')),
  print: printWith(bindingRuleLines),
  entry: bindingRuleEntry,
}

export const commands = {
  create: createCommand(bindingRule, {
    description:
      'Creates a binding rule, which grants a role, policy or identity to clients that log in with an auth method.',
    examples: [
      [
        'muster acl binding-rule create -method ci -bind-type role -bind-name deploy -selector "value.team == ops"',
        'grant a role to matching identities',
      ],
    ],
    flags: [
      stringFlag('method', 'NAME', 'the auth method (required)'),
      // An empty selector matches every identity. An update needs it to clear the selector.
      ...bindingRuleFlags.map(flag => (flag.name === 'selector' ? { ...flag, rejectsEmpty: true as const } : flag)),
    ],
    required: ['method', 'bind-name'],
    body: ({ flags }) => ({
      AuthMethod: flagText(flags, 'method'),
      BindType: 'service',
      ...bindingRuleFromFlags(flags),
    }),
  }),
  list: listCommand(bindingRule, {
    description: 'Lists binding rules.',
    examples: [['muster acl binding-rule list -method ci', 'the rules of one auth method']],
    flags: [selectorFlag('method', 'NAME', 'list only the rules of this auth method')],
    query: flags => ({ authmethod: flagValue(flags, 'method') }),
  }),
  read: readCommand(bindingRule, {
    description: 'Shows a binding rule.',
    examples: [['muster acl binding-rule read -id 9b01', 'by ID prefix']],
  }),
  update: updateCommand(bindingRule, {
    description: 'Updates a binding rule. The fields that you do not specify retain their values.',
    examples: [['muster acl binding-rule update -id 9b01 -bind-type role -bind-name deploy', 'bind a different role']],
    flags: [idFlag('binding rule'), noMergeFlag, ...bindingRuleFlags],
    body: ({ flags }, before, id) => ({
      ...(flagIsSet(flags, 'no-merge') ? { ID: id, AuthMethod: before.AuthMethod, BindType: 'service' } : before),
      ...bindingRuleFromFlags(flags),
    }),
    droppedHint: 'without -no-merge, fields that are not given stay',
  }),
  delete: deleteCommand(bindingRule, {
    description: 'Deletes a binding rule. Existing tokens keep what the rule granted them.',
    examples: [['muster acl binding-rule delete -id 9b01', 'by ID prefix']],
  }),
}
