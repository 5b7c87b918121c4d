import { boolFlag, flagIsSet, flagValue, stringFlag } from '../../../lib/process/flags.js'
import { unboundWarning } from '../agent-token-specs.js'
import { agentTokensFile } from '../agent-tokens-file.js'
import { provisionAgentTokens } from '../agent-tokens.js'
import { runWithErrorPrefix, aclCommandError } from '../command-errors.js'
import { agentFlags } from '../flags.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'

export const command: CliCommand = {
  usage: 'acl agent-tokens [options]',
  description:
    'Creates the tokens that an agent needs when the default policy is deny: one for its node, one for the services in its config files, and one for DNS. They are bound to the node, and cannot change any other. The shared policy config-file-services also covers services that are added later, but a node that is limited to some services, as by its join token, stays limited. A new token retains the policies, roles and identities that were added to the one that it replaces. Without -node, the command sets them on the agent that it contacts, which persists them, and deletes its previous ones. With -node, it prints them as a configuration file for that node, so the management token never reaches its machine.',
  examples: [
    ['muster acl agent-tokens -token-file root.token', 'for the local agent'],
    ['muster acl agent-tokens -token-file root.token -node=web1 > tokens.json', 'a file to copy to web1'],
    [
      'muster acl agent-tokens -token-file root.token -node=web1 -bind > /dev/null',
      'bind its existing tokens to the node',
    ],
  ],
  flags: [
    stringFlag('node', 'NAME', 'print a configuration file with the tokens of this node; existing ones are reused'),
    boolFlag('replace', 'with -node: create new tokens and delete the previous ones'),
    boolFlag('bind', 'with -node: bind its existing tokens to it, which no other machine may use; their secrets stay'),
    boolFlag('all-services', 'lift a limit to some services: the new token for its files gets the shared policy'),
    ...agentFlags,
  ],
  rejectsArguments: true,
  run: async (flags, io) =>
    runWithErrorPrefix(io, 'Failed to set the agent tokens', async () => {
      const node = flagValue(flags, 'node')
      if (node === '') throw aclCommandError('-node is empty', 'pass the name that "muster members" shows')
      const bind = flagIsSet(flags, 'bind')
      if (bind && node === undefined) throw aclCommandError('-bind requires -node', 'add -node=NAME')
      const replace = flagIsSet(flags, 'replace')
      const allServices = flagIsSet(flags, 'all-services')
      const client = await ApiClient.connect(flags, io)
      if (node !== undefined) {
        const { file, isBound, notes } = await agentTokensFile(client, node, { replace, bind, allServices })
        io.out(file)
        for (const note of notes) io.err(`${note}\n`)
        if (!isBound) io.err(`Warning: ${unboundWarning(node)}\n`)
        return
      }
      const { lines, isComplete } = await provisionAgentTokens(client, allServices)
      io.out(`${lines.join('\n')}\n`)
      if (!isComplete)
        throw aclCommandError('The tokens of the agent were not all replaced', 'see the output above for the reason')
    }),
}
