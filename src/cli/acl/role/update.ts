import { flagIsSet, flagValue } from '../../../lib/process/flags.js'
import { fullId, putObject, readObject } from '../api.js'
import { warnOfDropped } from '../dropped.js'
import { runWithErrorPrefix, aclCommandError } from '../command-errors.js'
import { idFlag, objectFlags, stringFlag, boolFlag } from '../flags.js'
import { printObjects } from '../format-fields.js'
import { linksFromFlags, grantFlags, templateUpdateFlags } from '../link-flags.js'
import { mergedLinks, withTemplateUpdates } from '../merge.js'
import type { Role } from '../objects.js'
import { roleLines } from '../format-objects.js'
import { Client } from '../../api/client.js'
import type { Command } from '../../command.js'
import { wantsJson } from '../../output/format.js'

export const command: Command = {
  usage: 'acl role update [options]',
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
    boolFlag('no-merge', 'clear the fields that are not specified'),
    ...grantFlags,
    ...templateUpdateFlags,
    ...objectFlags,
  ],
  run: async (flags, io) => {
    const beginning = flagValue(flags, 'id') ?? ''
    return runWithErrorPrefix(io, `Error updating role ${JSON.stringify(beginning)}`, async () => {
      wantsJson(flags)
      if (beginning === '') throw aclCommandError('Cannot update a role without specifying the -id parameter')
      const client = await Client.connect(flags, io)
      const id = await fullId(client, 'role', beginning)
      const isMerged = !flagIsSet(flags, 'no-merge')
      const missing = `Role not found with ID ${JSON.stringify(id)}`
      const before = await readObject<Role>(client, `/v1/acl/role/${id}`, missing)
      const [name, description] = [flagValue(flags, 'name'), flagValue(flags, 'description')]
      const merged = mergedLinks(before, await linksFromFlags(client, flags, io), () => isMerged)
      const { Roles: _none, ...links } = await withTemplateUpdates(merged, flags, io)
      const role = await putObject<Role>(client, `/v1/acl/role/${id}`, {
        ID: id,
        Name: name ?? (isMerged ? before.Name : ''),
        Description: description ?? (isMerged ? before.Description : ''),
        ...links,
      })
      printObjects(io, flags, role, roleLines)
      warnOfDropped(io, before, role, 'without -no-merge, fields that are not given stay')
    })
  },
}
