import { provisionAgentTokens } from '../acl/agent-tokens.js'
import { runWithErrorPrefix, aclCommandError } from '../acl/failing.js'
import { agentFlags } from '../acl/flags.js'
import { Client } from '../client.js'
import type { Command } from '../command.js'

export const command: Command = {
  usage: 'acl agent-tokens [options]',
  description:
    'Makes the tokens that the agent which is asked needs itself where everything is denied that no rule allows, and gives them to it: for its node, for the services of its files, and for DNS. It has them after a restart too. Services that are added to its files later are registered too, by the shared policy config-file-services. Running it again renews the tokens and deletes those of earlier runs.',
  examples: [
    ['muster acl agent-tokens -token-file root.token', 'for the local agent'],
    ['muster acl agent-tokens -token-file root.token -http-addr=n2:8500', 'for a remote agent'],
  ],
  flags: agentFlags,
  refusesArguments: true,
  run: async (flags, io) =>
    runWithErrorPrefix(io, 'Failed to set the agent tokens', async () => {
      const { lines, isComplete } = await provisionAgentTokens(await Client.connect(flags, io))
      io.out(`${lines.join('\n')}\n`)
      if (!isComplete) throw aclCommandError('The agent lacks a token', 'see the output above for the reason')
    }),
}
