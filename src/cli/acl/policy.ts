import { errorMessage } from '../../lib/errors.js'
import { boolFlag, flagIsSet, flagValue, stringFlag, type FlagSpec } from '../../lib/process/flags.js'
import type { PolicyJson } from '../../model/api/acl.js'
import { readDataText } from '../input/data-argument.js'
import { accessorOf, idFromFlags, putPolicy, resolveId, translatedRules } from './api.js'
import { aclCommandError } from './command-errors.js'
import { idFlag, nameFlag, noMergeFlag } from './flags.js'
import { policyEntry, printPolicy } from './format-objects.js'
import {
  createCommand,
  deleteCommand,
  flagText,
  listCommand,
  readCommand,
  updateCommand,
  type CommandContext,
  type ObjectKind,
} from './object-commands.js'

const policy: ObjectKind<PolicyJson> = {
  noun: 'policy',
  listPath: '/v1/acl/policies',
  selectors: [idFlag('policy'), nameFlag('policy')],
  resolve: ({ client, flags }) => idFromFlags(client, 'policy', flags),
  print: printPolicy,
  entry: policyEntry,
  put: ({ client, io }, path, body) => putPolicy(client, io, path, body),
}

const contentFlags: readonly FlagSpec[] = [
  stringFlag('description', 'TEXT', 'description of the policy'),
  stringFlag('rules', 'RULES', 'policy rules; @FILE reads a file, - reads stdin'),
  stringFlag('valid-datacenter', 'NAME', 'limit the policy to this datacenter; may be given more than once', {
    repeatable: true,
  }),
]

export const commands = {
  create: createCommand(policy, {
    description: 'Creates a policy: a named set of rules that tokens and roles can link to.',
    examples: [
      [`muster acl policy create -name kv-read -rules 'key_prefix "" { policy = "read" }'`, 'inline rules'],
      ['muster acl policy create -name kv-read -rules @rules.hcl', 'rules from a file'],
    ],
    flags: [
      stringFlag('name', 'NAME', 'name of the policy (required)'),
      ...contentFlags,
      stringFlag('from-token', 'ID', 'use the rules of a legacy token, translated to the current syntax'),
      boolFlag('token-secret', 'with -from-token: the ID is the secret ID of the token'),
    ],
    required: ['name'],
    body: async context => ({
      Name: flagText(context.flags, 'name'),
      Description: flagText(context.flags, 'description'),
      Rules: await rulesOf(context),
      Datacenters: context.flags.values.get('valid-datacenter') ?? [],
    }),
  }),
  list: listCommand(policy, {
    description: 'Lists all policies, without their rules.',
    examples: [['muster acl policy list', 'all policies']],
  }),
  read: readCommand(policy, {
    description: 'Shows a policy with its rules.',
    examples: [['muster acl policy read -name global-management', 'by name']],
  }),
  update: updateCommand(policy, {
    description: 'Updates a policy. Fields that you do not specify are unchanged.',
    examples: [
      ['muster acl policy update -name kv-read -rules @rules.hcl', 'replace the rules'],
      ['muster acl policy update -id 5a17 -name kv-readers', 'rename the policy'],
    ],
    flags: [
      // Without an ID, -name would select another policy instead of renaming this one.
      { ...idFlag('policy'), rejectsEmpty: true },
      stringFlag('name', 'NAME', 'name of the policy; with -id, its new name'),
      ...contentFlags,
      noMergeFlag,
    ],
    errorPrefix: flags => `Error updating policy ${JSON.stringify(flagText(flags, 'id') || flagText(flags, 'name'))}`,
    read: (client, path) => client.get(path),
    body: async ({ flags, io }, before, id) => {
      const name = flagText(flags, 'name')
      const description = flagValue(flags, 'description')
      const rules = flagValue(flags, 'rules')
      return {
        ...(!flagIsSet(flags, 'no-merge') && before),
        ...(name !== '' && { Name: name }),
        ...(description !== undefined && { Description: description }),
        ...(rules !== undefined && { Rules: await readDataText(rules, io) }),
        ...(flags.values.has('valid-datacenter') && { Datacenters: flags.values.get('valid-datacenter') }),
        ID: id,
      }
    },
    droppedHint: '-valid-datacenter replaces the list, and -no-merge clears what is not given',
  }),
  delete: deleteCommand(policy, {
    description: 'Deletes a policy. Tokens and roles that link to it lose its permissions.',
    examples: [['muster acl policy delete -name kv-read', 'by name']],
  }),
}

async function rulesOf({ client, flags, io }: CommandContext): Promise<string> {
  const rules = flagValue(flags, 'rules')
  const token = flagValue(flags, 'from-token')
  if (rules !== undefined && token !== undefined) throw aclCommandError('Cannot specify both -rules and -from-token')
  if (token === undefined) return rules === undefined ? '' : await readDataText(rules, io)
  try {
    const accessor = flagIsSet(flags, 'token-secret')
      ? await accessorOf(client, token)
      : await resolveId(client, 'token', token)
    return await translatedRules(client, accessor)
  } catch (error) {
    throw aclCommandError(`Error getting rules of the token: ${errorMessage(error)}`)
  }
}
