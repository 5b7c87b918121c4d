import type { PolicyTemplateJson } from '../../../model/api/acl.js'
import { runWithErrorPrefix } from '../command-errors.js'
import { agentFlags } from '../flags.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'
import { formatFlag, printJson, wantsJson, asLines } from '../../output/format.js'

export const command: CliCommand = {
  usage: 'acl templated-policy list [options]',
  description: 'Lists the built-in policy templates.',
  examples: [['muster acl templated-policy list', 'list their names']],
  flags: [formatFlag, ...agentFlags],
  run: async (flags, io) =>
    runWithErrorPrefix(io, 'Failed to retrieve the templated policies list', async () => {
      const isJson = wantsJson(flags)
      const client = await ApiClient.connect(flags, io)
      const all = await client.get<Readonly<Record<string, PolicyTemplateJson>>>('/v1/acl/templated-policies')
      if (isJson) printJson(io, all)
      else io.out(asLines(Object.keys(all).sort()))
    }),
}
