import { errorMessage, MusterError } from '../../../lib/errors.js'
import { boolFlag, flagIsSet, type ParsedFlags } from '../../../lib/process/flags.js'
import type { TokenJson } from '../../../model/api/acl.js'
import { provisionAgentTokens } from '../agent-tokens.js'
import { putObject } from '../api.js'
import { runWithErrorPrefix } from '../command-errors.js'
import { objectFlags } from '../flags.js'
import { printObjects } from '../format-fields.js'
import { tokenLines } from '../format-objects.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'
import { readDataText } from '../../input/data-argument.js'
import { wantsJson } from '../../output/format.js'
import type { Io } from '../../output/io.js'

export const command: CliCommand = {
  usage: 'acl bootstrap [options] [FILE]',
  description:
    'Creates the initial management token and prints its secret once. Then creates and sets the tokens that the target agent needs under a default-deny policy: for its node, for the services in its configuration files, and for DNS. FILE, or - for stdin, contains the secret to use for the management token.',
  examples: [
    ['muster acl bootstrap', 'with a random secret'],
    ['muster acl bootstrap -no-agent-tokens', 'create only the management token'],
    ['muster acl bootstrap secret.txt', 'with an existing secret'],
  ],
  flags: [boolFlag('no-agent-tokens', 'do not create tokens for the agent'), ...objectFlags],
  run: async (flags, io) =>
    runWithErrorPrefix(io, 'Failed ACL bootstrapping', async () => {
      wantsJson(flags)
      const [file, ...more] = flags.positional
      if (more.length > 0) throw new MusterError('USAGE', `too many arguments: ${more.join(' ')}`)
      const secret = file === undefined ? '' : await readSecret(file === '-' ? file : `@${file}`, io)
      const client = await ApiClient.connect(flags, io)
      const body = secret === '' ? undefined : { BootstrapSecret: secret }
      const token = await putObject<TokenJson>(client, '/v1/acl/bootstrap', body)
      printObjects(io, flags, token, tokenLines)
      if (flagIsSet(flags, 'no-agent-tokens')) return
      // Avoid printing the secret again if it is in a file.
      const credential = file === undefined || file === '-' ? `-token ${token.SecretID}` : `-token-file ${file}`
      await showAgentTokens(client.withToken(token.SecretID), credential, flags, io)
    }),
}

/**
 * The management token already exists, so failures here are only reported. With JSON output, writes to stderr so that
 * stdout contains only that token.
 */
async function showAgentTokens(client: ApiClient, credential: string, flags: ParsedFlags, io: Io): Promise<void> {
  try {
    const { lines } = await provisionAgentTokens(client)
    const text = ['', ...lines, ...otherAgentsHint(credential)].map(line => `${line}\n`).join('')
    if (wantsJson(flags)) io.err(text)
    else io.out(text)
  } catch (error) {
    io.err(`Failed to create the agent tokens: ${errorMessage(error)}\n`)
  }
}

/** @param credential the flag that supplies the management token */
const otherAgentsHint = (credential: string): readonly string[] => [
  '',
  'For each other agent, create a file and copy it into its configuration directory:',
  `   muster acl agent-tokens ${credential} -node=NAME > tokens.json`,
]

const readSecret = async (argument: string, io: Io): Promise<string> => (await readDataText(argument, io)).trim()
