import { commandClock } from '../../../lib/async/clock.js'
import { pause } from '../../../lib/async/pause.js'
import { MusterError } from '../../../lib/errors.js'
import { flagValue, intFlag, stringFlag, type ParsedFlags } from '../../../lib/process/flags.js'
import type { AutopilotStateJson, ServerStateJson } from '../../../model/api/operator.js'
import { ApiClient } from '../../api/client.js'
import { clientFlags, serverFlags } from '../../api/client-settings.js'
import type { CliCommand } from '../../command.js'
import { waitTime } from '../../input/flag-values.js'
import { formatFlag, printJson, wantsJson, asLines } from '../../output/format.js'

const pollMs = 250

export const command: CliCommand = {
  usage: 'operator autopilot state [options]',
  description: 'Shows the health of the servers and how many more can fail before the cluster loses its leader.',
  exits: [
    [0, 'the state was shown; with -wait, all servers are healthy voters, and enough of them may fail'],
    [1, 'the request failed; with -wait, the servers did not reach that state in time'],
  ],
  examples: [
    ['muster operator autopilot state', 'as text'],
    ['muster operator autopilot state -format=json', 'for scripts'],
    ['muster operator autopilot state -wait=2m', 'between two steps of a rolling restart'],
    ['muster operator autopilot state -wait=2m -failure-tolerance=0', 'after adding or removing a server'],
  ],
  flags: [
    stringFlag('wait', 'DURATION', 'wait until all servers are healthy voters and one of them may fail'),
    intFlag('failure-tolerance', 'with -wait: require that this many servers may fail, instead of one'),
    formatFlag,
    ...clientFlags,
    ...serverFlags,
  ],
  async run(flags, io) {
    const json = wantsJson(flags)
    const client = await ApiClient.connect(flags, io)
    const wait = waitTime(flags)
    const tolerance = requiredTolerance(flags)
    const isReached = (state: AutopilotStateJson): boolean =>
      areHealthyVoters(state) && state.FailureTolerance >= tolerance
    const read = (): Promise<AutopilotStateJson> => client.get<AutopilotStateJson>('/v1/operator/autopilot/state')
    const deadline = performance.now() + (wait ?? 0)
    while (performance.now() < deadline && !io.interrupted.aborted) {
      // The agent may be restarting. The last read below reports an error that persists.
      if (await read().then(isReached, () => false)) break
      await pause(commandClock, pollMs, io.interrupted)
    }
    const state = await read()
    if (json) printJson(io, state)
    else io.out(pretty(state))
    if (wait === undefined || isReached(state)) return 0
    io.err(`${failureText(tolerance)}\n`)
    if (areHealthyVoters(state))
      io.err('All servers are healthy voters. To wait only for that, add -failure-tolerance=0.\n')
    return 1
  },
}

function requiredTolerance(flags: ParsedFlags): number {
  const text = flagValue(flags, 'failure-tolerance')
  if (text === undefined) return 1
  if (waitTime(flags) === undefined) throw new MusterError('USAGE', '-failure-tolerance requires -wait')
  if (Number(text) < 0) throw new MusterError('USAGE', `-failure-tolerance must be 0 or more, found ${text}`)
  return Number(text)
}

function failureText(tolerance: number): string {
  if (tolerance === 0) return 'Not all servers are healthy voters.'
  if (tolerance === 1)
    return 'No server can be stopped safely: that requires at least three servers, all of them healthy voters.'
  return `A failure tolerance of ${tolerance} requires at least ${2 * tolerance + 1} servers, all of them healthy voters.`
}

const areHealthyVoters = ({ Healthy, Voters, Servers }: AutopilotStateJson): boolean =>
  Healthy && Voters.length === Object.keys(Servers).length

const pretty = ({ Healthy, FailureTolerance, Leader, Voters, Servers }: AutopilotStateJson): string =>
  asLines([
    `Healthy:           ${Healthy}`,
    `Failure Tolerance: ${FailureTolerance}`,
    `Leader:            ${Leader}`,
    'Voters:',
    ...Voters.map(id => `   ${id}`),
    'Servers:',
    ...Object.values(Servers)
      .sort((a, b) => (a.ID < b.ID ? -1 : 1))
      .flatMap(serverLines),
  ])

const serverLines = (server: ServerStateJson): string[] => [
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
