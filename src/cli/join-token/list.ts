import type { JoinTokenJson } from '../../model/api/acl.js'
import { clientFlags } from '../api/client-settings.js'
import { ApiClient } from '../api/client.js'
import type { CliCommand } from '../command.js'
import { formatFlag, printJson, wantsJson } from '../output/format.js'
import { table } from '../output/table.js'

export const command: CliCommand = {
  usage: 'join-token list [options]',
  description:
    'Lists the join tokens, oldest first, without their strings. One that has expired is listed for at least a week.',
  examples: [['muster join-token list', 'their status, uses and limits']],
  flags: [formatFlag, ...clientFlags],
  rejectsArguments: true,
  async run(flags, io) {
    const json = wantsJson(flags)
    const tokens = await (await ApiClient.connect(flags, io)).get<readonly JoinTokenJson[]>('/v1/acl/join-tokens')
    if (json) printJson(io, tokens)
    else if (tokens.length === 0) io.err('There are no join tokens.\n')
    else
      io.out(
        table([['ID', 'Role', 'Status', 'Used', 'Expires', 'Nodes', 'Services', 'Description'], ...tokens.map(row)], {
          width: io.width,
        }),
      )
    return 0
  },
}

const row = (token: JoinTokenJson): readonly string[] => [
  token.ID,
  token.Server ? 'server' : token.Ephemeral ? 'ephemeral' : 'client',
  token.Status,
  token.Uses === 0 ? String(token.Used) : `${token.Used}/${token.Uses}`,
  token.ExpirationTime?.replace(/\.\d+Z$/, 'Z') ?? 'never',
  token.Node || `${token.NodePrefix}*`,
  token.Services.join(',') || '*',
  token.Origin === undefined ? token.Description : `${token.Description} (${token.Origin})`,
]
