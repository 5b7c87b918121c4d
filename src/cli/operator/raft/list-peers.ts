import type { RaftConfigurationJson, RaftServerJson } from '../../../model/api/operator.js'
import { ApiClient } from '../../api/client.js'
import { clientFlags, serverFlags } from '../../api/client-settings.js'
import type { CliCommand } from '../../command.js'
import { formatFlag, printJson, wantsJson } from '../../output/format.js'
import { table } from '../../output/table.js'

export const command: CliCommand = {
  usage: 'operator raft list-peers [options]',
  description:
    'Lists the servers in the Raft configuration, showing the leader and the voters. If the agent has consul_version 1.21, also shows how far each server is behind the leader.',
  examples: [
    ['muster operator raft list-peers', 'all peers'],
    ['muster operator raft list-peers -stale', 'works even without a leader'],
  ],
  flags: [formatFlag, ...clientFlags, ...serverFlags],
  async run(flags, io) {
    const json = wantsJson(flags)
    const client = await ApiClient.connect(flags, io)
    const { Servers } = await client.get<RaftConfigurationJson>('/v1/operator/raft/configuration')
    const hasIndexes = Servers.some(({ LastIndex }) => LastIndex !== undefined)
    if (json) printJson(io, Servers)
    else
      io.out(
        table(
          [
            [
              'Node',
              'ID',
              'Address',
              'State',
              'Voter',
              'RaftProtocol',
              ...(hasIndexes ? ['Commit Index', 'Trails Leader By'] : []),
            ],
            ...Servers.map(server => [
              server.Node,
              server.ID,
              server.Address,
              server.Leader ? 'leader' : 'follower',
              String(server.Voter),
              server.ProtocolVersion,
              ...(hasIndexes ? [String(server.LastIndex ?? 0), trailing(server, Servers)] : []),
            ]),
          ],
          { width: io.width },
        ),
      )
    return 0
  },
}

function trailing({ Leader, LastIndex = 0 }: RaftServerJson, servers: readonly RaftServerJson[]): string {
  const leader = servers.find(server => server.Leader)
  if (Leader || leader === undefined) return '-'
  const commits = Math.max(0, (leader.LastIndex ?? 0) - LastIndex)
  return `${commits} ${commits === 1 ? 'commit' : 'commits'}`
}
