import { flagValue } from '../../common/flags.js'
import { putObject } from '../acl/api.js'
import { runWithErrorPrefix, aclCommandError } from '../acl/failing.js'
import { objectFlags, stringFlag } from '../acl/flags.js'
import { printObjects } from '../acl/lines.js'
import { linksFromFlags, grantFlags, hasNoLinks } from '../acl/link-flags.js'
import type { Role } from '../acl/objects.js'
import { roleLines } from '../acl/shown.js'
import { Client } from '../client.js'
import type { Command } from '../command.js'
import { wantsJson } from '../format.js'

export const command: Command = {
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
      const client = await Client.connect(flags, io)
      const { Roles: _none, ...links } = await linksFromFlags(client, flags, io)
      if (hasNoLinks({ ...links, Roles: [] }))
        throw aclCommandError(
          'Cannot create a role without specifying -policy-name, -policy-id, -service-identity, or -node-identity at least once',
        )
      const body = { Name: name, Description: flagValue(flags, 'description') ?? '', ...links }
      printObjects(io, flags, await putObject<Role>(client, '/v1/acl/role', body), roleLines)
    }),
}
