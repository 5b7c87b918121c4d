import { flagValue } from '../../../lib/process/flags.js'
import { fullId, readObject } from '../api.js'
import { runWithErrorPrefix, aclCommandError } from '../command-errors.js'
import { idFlag, nameFlag, objectFlags } from '../flags.js'
import { printObjects } from '../format-fields.js'
import type { Role } from '../objects.js'
import { roleLines } from '../format-objects.js'
import { Client } from '../../api/client.js'
import type { Command } from '../../command.js'
import { wantsJson } from '../../output/format.js'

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
