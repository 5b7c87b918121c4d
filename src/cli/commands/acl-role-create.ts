import { flagValue } from '../../common/flags.js'
import { putObject } from '../acl/api.js'
import { failingAs, saidAlready } from '../acl/failing.js'
import { objectFlags, textFlag } from '../acl/flags.js'
import { printObjects } from '../acl/lines.js'
import { givenLinks, grantFlags, saysNothing } from '../acl/link-flags.js'
import type { Role } from '../acl/objects.js'
import { roleLines } from '../acl/shown.js'
import { Client } from '../client.js'
import type { Command } from '../command.js'
import { wantsJson } from '../format.js'

export const command: Command = {
  usage: 'acl role create [options]',
  description: 'Creates a role: a named set of policies and identities that tokens can link to.',
  examples: [['muster acl role create -name web -service-identity web -policy-name kv-read', 'a role for the service web']],
  flags: [
    textFlag('name', 'NAME', 'name of the role (required)'),
    textFlag('description', 'TEXT', 'description of the role'),
    ...grantFlags,
    ...objectFlags,
  ],
  run: async (flags, io) =>
    failingAs(io, 'Failed to create new role', async () => {
      wantsJson(flags)
      const name = flagValue(flags, 'name') ?? ''
      if (name === '') throw saidAlready("Missing required '-name' flag")
      const client = await Client.connect(flags, io)
      const { Roles: _none, ...links } = await givenLinks(client, flags, io)
      if (saysNothing({ ...links, Roles: [] }))
        throw saidAlready(
          'Cannot create a role without specifying -policy-name, -policy-id, -service-identity, or -node-identity at least once',
        )
      const body = { Name: name, Description: flagValue(flags, 'description') ?? '', ...links }
      printObjects(io, flags, await putObject<Role>(client, '/v1/acl/role', body), roleLines)
    }),
}
