import { flagValue } from '../../common/flags.js'
import { fullId, readObject } from '../acl/api.js'
import { runWithErrorPrefix, aclCommandError } from '../acl/failing.js'
import { idFlag, nameFlag, objectFlags } from '../acl/flags.js'
import { printObjects } from '../acl/lines.js'
import type { Role } from '../acl/objects.js'
import { roleLines } from '../acl/shown.js'
import { Client } from '../client.js'
import type { Command } from '../command.js'
import { wantsJson } from '../format.js'

export const command: Command = {
  usage: 'acl role read [options]',
  description: 'Shows a role.',
  examples: [['muster acl role read -name web', 'by name']],
  flags: [idFlag('role'), nameFlag('role'), ...objectFlags],
  run: async (flags, io) => {
    const [beginning = '', name = ''] = [flagValue(flags, 'id'), flagValue(flags, 'name')]
    return runWithErrorPrefix(
      io,
      `Error reading role ${JSON.stringify(beginning === '' ? name : beginning)}`,
      async () => {
        wantsJson(flags)
        if (beginning === '' && name === '') throw aclCommandError('Must specify either the -id or -name parameters')
        const client = await Client.connect(flags, io)
        const [path, missing] =
          beginning === ''
            ? [`name/${encodeURIComponent(name)}`, `Role not found with name ${JSON.stringify(name)}`]
            : [await fullId(client, 'role', beginning), `Role not found with ID ${JSON.stringify(beginning)}`]
        printObjects(io, flags, await readObject<Role>(client, `/v1/acl/role/${path}`, missing), roleLines)
      },
    )
  },
}
