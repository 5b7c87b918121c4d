import { commandClock } from '../../../lib/async/clock.js'
import { pause } from '../../../lib/async/pause.js'
import { ApiClient } from '../../api/client.js'
import { clientFlags, serverFlags } from '../../api/client-settings.js'
import type { CliCommand } from '../../command.js'
import { waitTime } from '../../input/wait-flag.js'
import { formatFlag, printJson, wantsJson } from '../../output/format.js'

interface Server {
  readonly ID: string
  readonly Name: string
  readonly Address: string
  readonly Version: string
  readonly Status: string
  readonly NodeType: string
  readonly NodeStatus: string
  readonly Healthy: boolean
  readonly LastContact: string
  readonly LastTerm: number
  readonly LastIndex: number
}

interface AutopilotStateResponse {
  readonly Healthy: boolean
  readonly FailureTolerance: number
  readonly Leader: string
  readonly Voters: readonly string[]
  readonly Servers: Readonly<Record<string, Server>>
}

const pollMs = 250

export const command: CliCommand = {
  usage: 'operator autopilot state [options]',
  description: 'Shows the health of the servers and how many more can fail before the cluster loses its leader.',
  exits: [
    [0, 'the state was shown; with -wait, a server can be stopped safely'],
    [1, 'the request failed; with -wait, no server can be stopped safely'],
  ],
  examples: [
    ['muster operator autopilot state', 'as text'],
    ['muster operator autopilot state -format=json', 'for scripts'],
    ['muster operator autopilot state -wait=2m', 'between two steps of a rolling restart'],
  ],
  flags: [
    {
      name: 'wait',
      type: 'string',
      placeholder: 'DURATION',
      help: 'wait until all servers are healthy voters and one of them may fail',
    },
    formatFlag,
    ...clientFlags,
    ...serverFlags,
  ],
  async run(flags, io) {
    const json = wantsJson(flags)
    const client = await ApiClient.connect(flags, io)
    const wait = waitTime(flags)
    const read = (): Promise<AutopilotStateResponse> =>
      client.get<AutopilotStateResponse>('/v1/operator/autopilot/state')
    const deadline = performance.now() + (wait ?? 0)
    while (performance.now() < deadline && !io.interrupted.aborted) {
      // The agent may be restarting. The last read below reports an error that persists.
      if (await read().then(toleratesFailure, () => false)) break
      await pause(commandClock, pollMs, io.interrupted)
    }
    const state = await read()
    if (json) printJson(io, state)
    else io.out(pretty(state))
    if (wait === undefined || toleratesFailure(state)) return 0
    io.err('No server can be stopped safely: that requires at least three servers, all of them healthy voters.\n')
    return 1
  },
}

const toleratesFailure = ({ Healthy, FailureTolerance, Voters, Servers }: AutopilotStateResponse): boolean =>
  Healthy && FailureTolerance > 0 && Voters.length === Object.keys(Servers).length

const pretty = ({ Healthy, FailureTolerance, Leader, Voters, Servers }: AutopilotStateResponse): string =>
  [
    `Healthy:           ${Healthy}`,
    `Failure Tolerance: ${FailureTolerance}`,
    `Leader:            ${Leader}`,
    'Voters:',
    ...Voters.map(id => `   ${id}`),
    'Servers:',
    ...Object.values(Servers)
      .sort((a, b) => (a.ID < b.ID ? -1 : 1))
      .flatMap(serverLines),
  ]
    .map(line => `${line}\n`)
    .join('')

const serverLines = (server: Server): string[] => [
  `   ${server.ID}`,
  `      Name:              ${server.Name}`,
  `      Address:           ${server.Address}`,
  `      Version:           ${server.Version}`,
  `      Status:            ${server.Status}`,
  `      Node Type:         ${server.NodeType}`,
  `      Node Status:       ${server.NodeStatus}`,
  `      Healthy:           ${server.Healthy}`,
  `      Last Contact:      ${server.LastContact}`,
  `      Last Term:         ${server.LastTerm}`,
  `      Last Index:        ${server.LastIndex}`,
]
