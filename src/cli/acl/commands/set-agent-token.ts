import { MusterError } from '../../../lib/errors.js'
import { setAgentToken } from '../agent-tokens.js'
import { runWithErrorPrefix, aclCommandError } from '../command-errors.js'
import { ApiClient } from '../../api/client.js'
import { clientFlags, serverFlags } from '../../api/client-settings.js'
import type { CliCommand } from '../../command.js'

/** Maps the TYPE argument to the token's name in the agent API. */
const kinds: ReadonlyMap<string, string> = new Map([
  ['default', 'default'],
  ['agent', 'agent'],
  ['master', 'agent_master'],
  ['recovery', 'agent_recovery'],
  ['replication', 'replication'],
  ['config_file_service_registration', 'config_file_service_registration'],
  ['dns', 'dns'],
])

export const command: CliCommand = {
  usage: 'acl set-agent-token [options] TYPE TOKEN',
  description: `Sets a token that the agent uses for its own requests. The token persists across restarts unless the agent has token persistence disabled. TYPE is one of ${[...kinds.keys()].join(', ')}. An empty TOKEN ("") clears it.`,
  examples: [
    ['muster acl set-agent-token agent 4be3...', 'for registering its node'],
    [
      'muster acl set-agent-token config_file_service_registration 4be3...',
      'for the services in its configuration files',
    ],
  ],
  flags: [...clientFlags, ...serverFlags],
  run: async (flags, io) => {
    const [type, token, ...more] = flags.positional
    if (type === undefined || token === undefined || more.length > 0)
      throw new MusterError('USAGE', 'TYPE and TOKEN are required')
    return runWithErrorPrefix(io, `Failed to set ACL token ${JSON.stringify(type)}`, async () => {
      const kind = kinds.get(type)
      if (kind === undefined)
        throw aclCommandError(
          `Unknown token type ${JSON.stringify(type)}`,
          `use one of ${[...kinds.keys()].join(', ')}`,
        )
      const client = await ApiClient.connect(flags, io)
      const warning = await setAgentToken(client, kind, token)
      io.out(`ACL token "${type}" set successfully\n`)
      if (warning !== undefined) io.err(`  warning: ${warning}\n`)
    })
  },
}
