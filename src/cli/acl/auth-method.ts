import { flagIsSet, stringFlag } from '../../lib/process/flags.js'
import type { AuthMethodJson } from '../../model/api/acl.js'
import { authMethodFlags, authMethodFromFlags } from './auth-method-flags.js'
import { nameFlag, noMergeFlag } from './flags.js'
import { authMethodEntry, authMethodLines } from './format-objects.js'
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

const authMethod: ObjectKind<AuthMethodJson> = {
  noun: 'auth method',
  listPath: '/v1/acl/auth-methods',
  selectors: [nameFlag('auth method')],
  resolve: ({ flags }) => Promise.resolve(flagText(flags, 'name')),
  print: printWith(authMethodLines),
  entry: authMethodEntry,
}

export const commands = {
  create: createCommand(authMethod, {
    description: 'Creates an auth method, which verifies the identity of clients that log in.',
    examples: [
      ['muster acl auth-method create -name ci -type jwt -config @ci.json -max-token-ttl 1h', 'accept signed JWTs'],
    ],
    flags: [stringFlag('type', 'jwt|kubernetes', 'how identities are verified (required)'), ...authMethodFlags],
    required: ['type', 'name'],
    body: async ({ flags, io }) => ({
      Name: flagText(flags, 'name'),
      Type: flagText(flags, 'type'),
      ...(await authMethodFromFlags(flags, io)),
    }),
  }),
  list: listCommand(authMethod, {
    description: 'Lists all auth methods, without their configurations.',
    examples: [['muster acl auth-method list', 'all auth methods']],
  }),
  read: readCommand(authMethod, {
    description: 'Shows an auth method with its configuration.',
    examples: [['muster acl auth-method read -name ci', 'by name']],
  }),
  update: updateCommand(authMethod, {
    description: 'Updates an auth method. Fields that you do not specify are unchanged.',
    examples: [['muster acl auth-method update -name ci -max-token-ttl 30m', 'shorten the token lifetime']],
    flags: [noMergeFlag, ...authMethodFlags],
    body: async ({ flags, io }, before) => {
      const base: Partial<AuthMethodJson> = flagIsSet(flags, 'no-merge')
        ? { Name: before.Name, Type: before.Type }
        : before
      return { ...base, ...(await authMethodFromFlags(flags, io, base.Config)) }
    },
    droppedHint: '-config replaces the whole configuration, and -no-merge clears what is not given',
  }),
  delete: deleteCommand(authMethod, {
    description: 'Deletes an auth method, its binding rules and the tokens created by logging in with it.',
    examples: [['muster acl auth-method delete -name ci', 'by name']],
  }),
}
