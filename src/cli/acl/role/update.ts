import { flagIsSet, flagValue } from '../../../lib/process/flags.js'
import { resolveId, putObject, readObject } from '../api.js'
import { warnAboutDropped } from '../dropped.js'
import { runWithErrorPrefix, aclCommandError } from '../command-errors.js'
import { idFlag, objectFlags, stringFlag, boolFlag } from '../flags.js'
import { printObjects } from '../format-fields.js'
import { linksFromFlags, grantFlags, templateUpdateFlags } from '../link-flags.js'
import { mergedLinks, withTemplateUpdates } from '../merge.js'
import type { ApiRole } from '../objects.js'
import { roleLines } from '../format-objects.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'
import { wantsJson } from '../../output/format.js'

export const command: CliCommand = {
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
    const idPrefix = flagValue(flags, 'id') ?? ''
    return runWithErrorPrefix(io, `Error updating role ${JSON.stringify(idPrefix)}`, async () => {
      wantsJson(flags)
      if (idPrefix === '') throw aclCommandError('Cannot update a role without specifying the -id parameter')
      const client = await ApiClient.connect(flags, io)
      const id = await resolveId(client, 'role', idPrefix)
      const isMerged = !flagIsSet(flags, 'no-merge')
      const missing = `Role not found with ID ${JSON.stringify(id)}`
      const before = await readObject<ApiRole>(client, `/v1/acl/role/${id}`, missing)
      const [name, description] = [flagValue(flags, 'name'), flagValue(flags, 'description')]
      const merged = mergedLinks(before, await linksFromFlags(client, flags, io), () => isMerged)
      const { Roles: _none, ...links } = await withTemplateUpdates(merged, flags, io)
      const role = await putObject<ApiRole>(client, `/v1/acl/role/${id}`, {
        ID: id,
        Name: name ?? (isMerged ? before.Name : ''),
        Description: description ?? (isMerged ? before.Description : ''),
        ...links,
      })
      printObjects(io, flags, role, roleLines)
      warnAboutDropped(io, before, role, 'without -no-merge, fields that are not given stay')
    })
  },
}
