import { flagIsSet, flagValue } from '../../../lib/process/flags.js'
import { putObject, readObject } from '../api.js'
import { authMethodFlags, authMethodFromFlags } from '../auth-method-flags.js'
import { warnAboutDropped } from '../dropped.js'
import { runWithErrorPrefix, aclCommandError } from '../command-errors.js'
import { objectFlags, boolFlag } from '../flags.js'
import { printObjects } from '../format-fields.js'
import type { AuthMethod } from '../objects.js'
import { authMethodLines } from '../format-objects.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'
import { wantsJson } from '../../output/format.js'

export const command: CliCommand = {
  usage: 'acl auth-method update [options]',
  description: 'Updates an auth method. Fields that you do not specify are unchanged.',
  examples: [['muster acl auth-method update -name ci -max-token-ttl 30m', 'shorten the token lifetime']],
  flags: [boolFlag('no-merge', 'clear the fields that are not specified'), ...authMethodFlags, ...objectFlags],
  run: async (flags, io) => {
    const name = flagValue(flags, 'name') ?? ''
    return runWithErrorPrefix(io, `Error updating auth method ${JSON.stringify(name)}`, async () => {
      wantsJson(flags)
      if (name === '') throw aclCommandError('Cannot update an auth method without specifying the -name parameter')
      const client = await ApiClient.connect(flags, io)
      const path = `/v1/acl/auth-method/${encodeURIComponent(name)}`
      const missing = `Auth method not found with name ${JSON.stringify(name)}`
      const before = await readObject<AuthMethod>(client, path, missing)
      const base: Partial<AuthMethod> = flagIsSet(flags, 'no-merge') ? { Name: before.Name, Type: before.Type } : before
      const body = { ...base, ...(await authMethodFromFlags(flags, io, base.Config)) }
      const method = await putObject<AuthMethod>(client, path, body)
      printObjects(io, flags, method, authMethodLines)
      warnAboutDropped(
        io,
        before,
        method,
        '-config replaces the whole configuration, and -no-merge clears what is not given',
      )
    })
  },
}
