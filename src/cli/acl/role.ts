import { flagIsSet, flagValue, stringFlag } from '../../lib/process/flags.js'
import type { RoleJson } from '../../model/api/acl.js'
import { idFromFlags, readObject, resolveId } from './api.js'
import { aclCommandError } from './command-errors.js'
import { idFlag, nameFlag, noMergeFlag } from './flags.js'
import { roleEntry, roleLines } from './format-objects.js'
import { grantFlags, hasNoLinks, linksFromFlags, templateUpdateFlags } from './link-flags.js'
import { mergedLinks, withTemplateUpdates } from './merge.js'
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

const role: ObjectKind<RoleJson> = {
  noun: 'role',
  listPath: '/v1/acl/roles',
  selectors: [idFlag('role'), nameFlag('role')],
  resolve: ({ client, flags }) => idFromFlags(client, 'role', flags),
  print: printWith(roleLines),
  entry: roleEntry,
}

export const commands = {
  create: createCommand(role, {
    description: 'Creates a role: a named set of policies and identities that tokens can link to.',
    examples: [
      ['muster acl role create -name web -service-identity web -policy-name kv-read', 'a role for the service web'],
    ],
    flags: [
      stringFlag('name', 'NAME', 'name of the role (required)'),
      stringFlag('description', 'TEXT', 'description of the role'),
      ...grantFlags,
    ],
    required: ['name'],
    body: async ({ client, flags, io }) => {
      const { Roles: _none, ...links } = await linksFromFlags(client, flags, io)
      if (hasNoLinks({ ...links, Roles: [] }))
        throw aclCommandError(
          'Cannot create a role without specifying -policy-name, -policy-id, -service-identity, or -node-identity at least once',
        )
      return { Name: flagText(flags, 'name'), Description: flagText(flags, 'description'), ...links }
    },
  }),
  list: listCommand(role, {
    description: 'Lists all roles.',
    examples: [['muster acl role list', 'all roles']],
  }),
  read: readCommand(role, {
    description: 'Shows a role.',
    examples: [['muster acl role read -name web', 'by name']],
    errorPrefix: flags => `Error reading role ${JSON.stringify(flagText(flags, 'id') || flagText(flags, 'name'))}`,
    read: async ({ client, flags }) => {
      const idPrefix = flagText(flags, 'id')
      const name = flagText(flags, 'name')
      const [path, missing] =
        idPrefix === ''
          ? [`name/${encodeURIComponent(name)}`, `Role not found with name ${JSON.stringify(name)}`]
          : [await resolveId(client, 'role', idPrefix), `Role not found with ID ${JSON.stringify(idPrefix)}`]
      return readObject(client, `/v1/acl/role/${path}`, missing)
    },
  }),
  update: updateCommand(role, {
    description:
      'Updates a role. The specified policies and identities are added to the existing ones, or replace them with -no-merge.',
    examples: [
      ['muster acl role update -id 7c22 -policy-name kv-read', 'add a policy'],
      ['muster acl role update -id 7c22 -name shop', 'rename the role'],
    ],
    flags: [
      idFlag('role'),
      stringFlag('name', 'NAME', 'new name of the role'),
      stringFlag('description', 'TEXT', 'description of the role'),
      noMergeFlag,
      ...grantFlags,
      ...templateUpdateFlags,
    ],
    // Here, -name is the new name.
    selectors: [idFlag('role')],
    body: async ({ client, flags, io }, before, id) => {
      const isMerged = !flagIsSet(flags, 'no-merge')
      const merged = mergedLinks(before, await linksFromFlags(client, flags, io), () => isMerged)
      const { Roles: _none, ...links } = await withTemplateUpdates(merged, flags, io)
      return {
        ID: id,
        Name: flagValue(flags, 'name') ?? (isMerged ? before.Name : ''),
        Description: flagValue(flags, 'description') ?? (isMerged ? before.Description : ''),
        ...links,
      }
    },
    droppedHint: 'without -no-merge, fields that are not given stay',
  }),
  delete: deleteCommand(role, {
    description: 'Deletes a role. Tokens that link to it lose its permissions.',
    examples: [['muster acl role delete -name web', 'by name']],
  }),
}
