import { flagValue } from '../../../lib/process/flags.js'
import { putObject } from '../api.js'
import { runWithErrorPrefix, aclCommandError } from '../command-errors.js'
import { objectFlags, stringFlag } from '../flags.js'
import { printObjects } from '../format-fields.js'
import { linksFromFlags, grantFlags, hasNoLinks } from '../link-flags.js'
import type { ApiRole } from '../objects.js'
import { roleLines } from '../format-objects.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'
import { wantsJson } from '../../output/format.js'

export const command: CliCommand = {
  usage: 'acl role create [options]',
  description: 'Creates a role: a named set of policies and identities that tokens can link to.',
  examples: [
    ['muster acl role create -name web -service-identity web -policy-name kv-read', 'a role for the service web'],
  ],
  flags: [
    stringFlag('name', 'NAME', 'name of the role (required)'),
    stringFlag('description', 'TEXT', 'description of the role'),
    ...grantFlags,
    ...objectFlags,
  ],
  run: async (flags, io) =>
    runWithErrorPrefix(io, 'Failed to create new role', async () => {
      wantsJson(flags)
      const name = flagValue(flags, 'name') ?? ''
      if (name === '') throw aclCommandError("Missing required '-name' flag")
      const client = await ApiClient.connect(flags, io)
      const { Roles: _none, ...links } = await linksFromFlags(client, flags, io)
      if (hasNoLinks({ ...links, Roles: [] }))
        throw aclCommandError(
          'Cannot create a role without specifying -policy-name, -policy-id, -service-identity, or -node-identity at least once',
        )
      const body = { Name: name, Description: flagValue(flags, 'description') ?? '', ...links }
      printObjects(io, flags, await putObject<ApiRole>(client, '/v1/acl/role', body), roleLines)
    }),
}
