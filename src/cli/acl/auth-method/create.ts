import { flagValue } from '../../../lib/process/flags.js'
import { putObject } from '../api.js'
import { authMethodFlags, authMethodFromFlags } from '../auth-method-flags.js'
import { runWithErrorPrefix, aclCommandError } from '../command-errors.js'
import { objectFlags, stringFlag } from '../flags.js'
import { printObjects } from '../format-fields.js'
import type { AuthMethod } from '../objects.js'
import { authMethodLines } from '../format-objects.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'
import { wantsJson } from '../../output/format.js'

export const command: CliCommand = {
  usage: 'acl auth-method create [options]',
  description: 'Creates an auth method, which verifies the identity of clients that log in.',
  examples: [
    ['muster acl auth-method create -name ci -type jwt -config @ci.json -max-token-ttl 1h', 'accept signed JWTs'],
  ],
  flags: [
    stringFlag('type', 'jwt|kubernetes', 'how identities are verified (required)'),
    ...authMethodFlags,
    ...objectFlags,
  ],
  run: async (flags, io) =>
    runWithErrorPrefix(io, 'Failed to create new auth method', async () => {
      wantsJson(flags)
      const [type = '', name = ''] = [flagValue(flags, 'type'), flagValue(flags, 'name')]
      if (type === '') throw aclCommandError("Missing required '-type' flag")
      if (name === '') throw aclCommandError("Missing required '-name' flag")
      const body = { Name: name, Type: type, ...(await authMethodFromFlags(flags, io)) }
      const client = await ApiClient.connect(flags, io)
      printObjects(io, flags, await putObject<AuthMethod>(client, '/v1/acl/auth-method', body), authMethodLines)
    }),
}
