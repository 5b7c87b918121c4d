import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { jsonOf } from '../../../api-client/response.js'
import { decodeText } from '../../../lib/text/decode-text.js'
import { replaceSecretFile } from '../../../lib/fs/durable-files.js'
import { errorMessage } from '../../../lib/errors.js'
import { flagValue, stringFlag } from '../../../lib/process/flags.js'
import type { TokenJson } from '../../../model/api/acl.js'
import { runWithErrorPrefix, aclCommandError } from '../command-errors.js'
import { agentFlags } from '../flags.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'
import type { Io } from '../../output/io.js'
import { pairs } from '../../input/pairs.js'

export const command: CliCommand = {
  usage: 'login [options]',
  description:
    'Exchanges a bearer token that an auth method can verify, such as a JWT from a build server, for an ACL token. Writes the secret to a file that only its owner can read.',
  examples: [['muster login -method ci -bearer-token-file jwt.txt -token-sink-file muster.token', 'in a build']],
  flags: [
    stringFlag('method', 'NAME', 'the auth method (required)'),
    stringFlag('type', 'TYPE', 'type of the auth method; ignored, since the agent knows it'),
    stringFlag('bearer-token-file', 'FILE', 'file that contains the bearer token (required)'),
    stringFlag('token-sink-file', 'FILE', 'file to write the secret to (required)'),
    stringFlag('meta', 'KEY=VALUE', 'metadata to set on the token; may be given more than once', { repeatable: true }),
    ...agentFlags,
  ],
  rejectsArguments: true,
  run: async (flags, io) =>
    runWithErrorPrefix(io, 'Error logging in', async () => {
      const method = flagValue(flags, 'method') ?? ''
      const sink = flagValue(flags, 'token-sink-file') ?? ''
      if (method === '') throw aclCommandError("Missing required '-method' flag")
      if (sink === '') throw aclCommandError("Missing required '-token-sink-file' flag")
      const bearer = await bearerOf(flagValue(flags, 'bearer-token-file') ?? '', io)
      const client = await ApiClient.connect(flags, io)
      const body = JSON.stringify({ AuthMethod: method, BearerToken: bearer, Meta: pairs(flags, 'meta') })
      const { SecretID } = jsonOf<TokenJson>(await client.request('POST', '/v1/acl/login', {}, body))
      await replaceSecretFile(path.resolve(io.cwd, sink), SecretID).catch((error: unknown) => {
        throw aclCommandError(`Cannot write ${sink}: ${errorMessage(error)}`, 'choose another -token-sink-file')
      })
    }),
}

async function bearerOf(file: string, io: Io): Promise<string> {
  if (file === '') throw aclCommandError("Missing required '-bearer-token-file' flag")
  let bearer: string
  try {
    bearer = decodeText(await readFile(path.resolve(io.cwd, file)), file).trim()
  } catch (error) {
    throw aclCommandError(`Error reading bearer token file: ${errorMessage(error)}`)
  }
  if (bearer === '') throw aclCommandError(`No bearer token found in ${file}`)
  return bearer
}
