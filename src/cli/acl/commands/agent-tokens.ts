import { provisionAgentTokens } from '../agent-tokens.js'
import { runWithErrorPrefix, aclCommandError } from '../command-errors.js'
import { agentFlags } from '../flags.js'
import { Client } from '../../api/client.js'
import type { Command } from '../../command.js'

export const command: Command = {
  usage: 'acl agent-tokens [options]',
  description:
    'Creates and sets the tokens that an agent needs when the default policy is deny: one for its node, one for the services in its config files, and one for DNS. The agent persists them. The shared policy config-file-services also covers services that are added later. Running the command again replaces the tokens and deletes the old ones.',
  examples: [
    ['muster acl agent-tokens -token-file root.token', 'for the local agent'],
    ['muster acl agent-tokens -token-file root.token -http-addr=n2:8500', 'for a remote agent'],
  ],
  flags: agentFlags,
  rejectsArguments: true,
  run: async (flags, io) =>
    runWithErrorPrefix(io, 'Failed to set the agent tokens', async () => {
      const { lines, isComplete } = await provisionAgentTokens(await Client.connect(flags, io))
      io.out(`${lines.join('\n')}\n`)
      if (!isComplete) throw aclCommandError('The agent lacks a token', 'see the output above for the reason')
    }),
}
