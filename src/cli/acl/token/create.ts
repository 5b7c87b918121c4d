import path from 'node:path'
import { errorMessage } from '../../../lib/errors.js'
import { replaceFile } from '../../../lib/fs/durable-files.js'
import { flagIsSet, flagValue } from '../../../lib/process/flags.js'
import { putObject } from '../api.js'
import { runWithErrorPrefix, aclCommandError } from '../command-errors.js'
import { objectFlags, stringFlag, boolFlag } from '../flags.js'
import { printObjects } from '../format-fields.js'
import { linksFromFlags, grantFlags, roleFlags, hasNoLinks } from '../link-flags.js'
import type { ApiToken } from '../objects.js'
import { tokenLines } from '../format-objects.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'
import { wantsJson } from '../../output/format.js'

export const command: CliCommand = {
  usage: 'acl token create [options]',
  description: 'Creates a token with the specified policies, roles and identities, and shows it with its secret.',
  examples: [
    ['muster acl token create -service-identity web', 'a token for the service web'],
    ['muster acl token create -policy-name kv-read -expires-ttl 1h', 'expires after an hour'],
  ],
  flags: [
    stringFlag('description', 'TEXT', 'description of the token'),
    stringFlag('accessor', 'UUID', 'accessor ID of the token (default: random)'),
    stringFlag('secret', 'UUID', 'secret ID of the token (default: random)'),
    boolFlag('local', 'valid in this datacenter only'),
    stringFlag('expires-ttl', 'DURATION', 'lifetime of the token, 1m to 24h (default: no expiration)'),
    stringFlag(
      'token-sink-file',
      'FILE',
      'write the secret to this file, which only you can read, instead of showing it',
    ),
    ...grantFlags,
    ...roleFlags,
    ...objectFlags,
  ],
  run: async (flags, io) =>
    runWithErrorPrefix(io, 'Failed to create new token', async () => {
      wantsJson(flags)
      const client = await ApiClient.connect(flags, io)
      const links = await linksFromFlags(client, flags, io)
      if (hasNoLinks(links))
        throw aclCommandError(
          'Cannot create a token without specifying -policy-name, -policy-id, -role-name, -role-id, -service-identity, or -node-identity at least once',
        )
      const ttl = flagValue(flags, 'expires-ttl')
      const token = await putObject<ApiToken>(client, '/v1/acl/token', {
        AccessorID: flagValue(flags, 'accessor') ?? '',
        SecretID: flagValue(flags, 'secret') ?? '',
        Description: flagValue(flags, 'description') ?? '',
        Local: flagIsSet(flags, 'local'),
        ...(ttl !== undefined && { ExpirationTTL: ttl }),
        ...links,
      })
      const sink = flagValue(flags, 'token-sink-file')
      if (sink !== undefined) await writeSecret(client, token, path.resolve(io.cwd, sink))
      printObjects(io, flags, sink === undefined ? token : { ...token, SecretID: '<hidden>' }, tokenLines)
    }),
}

/** Deletes the token if its secret cannot be written, since nobody could use it. */
async function writeSecret(client: ApiClient, { AccessorID, SecretID }: ApiToken, file: string): Promise<void> {
  try {
    await replaceFile(file, SecretID)
  } catch (error) {
    await client.request('DELETE', `/v1/acl/token/${AccessorID}`)
    throw aclCommandError(`Cannot write ${file}: ${errorMessage(error)}`, 'choose another -token-sink-file')
  }
}
