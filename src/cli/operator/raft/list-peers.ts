import { Client } from '../../api/client.js'
import { clientFlags, serverFlags } from '../../api/client-settings.js'
import type { Command } from '../../command.js'
import { formatFlag, printJson, wantsJson } from '../../output/format.js'
import { table } from '../../output/table.js'

interface Configuration {
  readonly Servers: readonly {
    readonly ID: string
    readonly Node: string
    readonly Address: string
    readonly Leader: boolean
    readonly Voter: boolean
    readonly ProtocolVersion: string
  }[]
}

export const command: Command = {
  usage: 'operator raft list-peers [options]',
  description: 'Lists the servers in the Raft configuration, showing the leader and the voters.',
  examples: [
    ['muster operator raft list-peers', 'all peers'],
    ['muster operator raft list-peers -stale', 'works even without a leader'],
  ],
  flags: [formatFlag, ...clientFlags, ...serverFlags],
  async run(flags, io) {
    const json = wantsJson(flags)
    const client = await Client.connect(flags, io)
    const { Servers } = await client.get<Configuration>('/v1/operator/raft/configuration')
    if (json) printJson(io, Servers)
    else
      io.out(
        table([
          ['Node', 'ID', 'Address', 'State', 'Voter', 'RaftProtocol'],
          ...Servers.map(server => [
            server.Node,
            server.ID,
            server.Address,
            server.Leader ? 'leader' : 'follower',
            String(server.Voter),
            server.ProtocolVersion,
          ]),
        ]),
      )
    return 0
  },
}
