import { flagValue } from '../../../lib/process/flags.js'
import { resolveId, readObject } from '../api.js'
import { runWithErrorPrefix, aclCommandError } from '../command-errors.js'
import { idFlag, nameFlag, objectFlags } from '../flags.js'
import { printObjects } from '../format-fields.js'
import type { ApiRole } from '../objects.js'
import { roleLines } from '../format-objects.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'
import { wantsJson } from '../../output/format.js'

export const command: CliCommand = {
  usage: 'acl role read [options]',
  description: 'Shows a role.',
  examples: [['muster acl role read -name web', 'by name']],
  flags: [idFlag('role'), nameFlag('role'), ...objectFlags],
  run: async (flags, io) => {
    const [idPrefix = '', name = ''] = [flagValue(flags, 'id'), flagValue(flags, 'name')]
    return runWithErrorPrefix(
      io,
      `Error reading role ${JSON.stringify(idPrefix === '' ? name : idPrefix)}`,
      async () => {
        wantsJson(flags)
        if (idPrefix === '' && name === '') throw aclCommandError('Must specify either the -id or -name parameters')
        const client = await ApiClient.connect(flags, io)
        const [path, missing] =
          idPrefix === ''
            ? [`name/${encodeURIComponent(name)}`, `Role not found with name ${JSON.stringify(name)}`]
            : [await resolveId(client, 'role', idPrefix), `Role not found with ID ${JSON.stringify(idPrefix)}`]
        printObjects(io, flags, await readObject<ApiRole>(client, `/v1/acl/role/${path}`, missing), roleLines)
      },
    )
  },
}
