import { flagValue } from '../../../lib/process/flags.js'
import { resolveId, putObject } from '../api.js'
import { runWithErrorPrefix, aclCommandError } from '../command-errors.js'
import { tokenIdFlag, objectFlags, stringFlag } from '../flags.js'
import { printObjects } from '../format-fields.js'
import type { ApiToken } from '../objects.js'
import { tokenLines } from '../format-objects.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'
import { wantsJson } from '../../output/format.js'

export const command: CliCommand = {
  usage: 'acl token clone [options]',
  description: 'Creates a token with the same permissions as an existing one, and shows it with its secret.',
  examples: [['muster acl token clone -id 4be3 -description "second build server"', 'by ID prefix']],
  flags: [
    tokenIdFlag,
    stringFlag('description', 'TEXT', 'description of the new token (default: that of the original)'),
    ...objectFlags,
  ],
  run: async (flags, io) =>
    runWithErrorPrefix(io, 'Error cloning token', async () => {
      wantsJson(flags)
      const idPrefix = flagValue(flags, 'id') ?? ''
      if (idPrefix === '') throw aclCommandError('Cannot clone a token without specifying the -id parameter')
      const client = await ApiClient.connect(flags, io)
      const id = await resolveId(client, 'token', idPrefix)
      const body = { Description: flagValue(flags, 'description') ?? '' }
      printObjects(io, flags, await putObject<ApiToken>(client, `/v1/acl/token/${id}/clone`, body), tokenLines)
    }),
}
