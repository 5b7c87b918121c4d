import { boolFlag, flagIsSet, flagValue, selectorFlag, stringFlag, type FlagSpec } from '../../lib/process/flags.js'
import type { FleetStatus } from '../../model/fleet-status.js'
import { ApiClient } from '../api/client.js'
import { clientFlags, serverFlags } from '../api/client-settings.js'
import type { CliCommand } from '../command.js'
import { waitTime } from '../input/flag-values.js'
import { formatFlag, printJson, wantsJson } from '../output/format.js'
import { painter } from '../output/style.js'
import { statusLines } from './lines.js'
import { requestStatus } from './request.js'
import { waitForStatus } from './wait.js'

const exitCodes = { ok: 0, failing: 2, unknown: 3 }

const selector = { repeatable: true, rejectsEmpty: true } as const
const ownFlags: readonly FlagSpec[] = [
  stringFlag('node', 'NAME', 'Show only this agent, or the agents that match a pattern with `*` and `?`.', selector),
  stringFlag('service', 'NAME', 'Show only the instances of this service and, without -node, their agents.', selector),
  selectorFlag(
    'revision',
    'TEXT',
    'Require that the agents run this revision, which is the content of their REVISION file.',
  ),
  stringFlag(
    'wait',
    'DURATION',
    'Wait up to this long until the files are applied, their checks have succeeded since then, and no instance is critical.',
  ),
  boolFlag(
    'ignore-earlier-failures',
    'Require what -wait requires, but accept a critical instance whose checks were failing before the deployment, and were not edited.',
  ),
]

export const command: CliCommand = {
  usage: 'status [options]',
  description:
    'Shows whether the servers are healthy, whether every agent of the datacenter runs what its files say, which services are down, and how old the last snapshot is. A deployment job can wait until the machines that it names run its commit. With ACLs, it needs `agent:read`, `node:read` and `service:read`.',
  exits: [
    [0, 'nothing is wrong, apart from warnings and services that are degraded or in maintenance'],
    [1, 'the status could not be read'],
    [
      2,
      'a server is unhealthy, a service is down, or an agent has failed, has an error or differs from its files; or what -revision, -wait, -node or -service requires is not the case',
    ],
    [3, 'nothing is known to be wrong, but the problems of some agents are unknown'],
  ],
  examples: [
    ['muster status', 'on any machine'],
    ["muster status -revision=4f2a91c -node='web-*' -wait=2m -ignore-earlier-failures", 'after a deployment'],
    ['muster status -format=json', 'with the names of all affected nodes'],
  ],
  flags: [...ownFlags, formatFlag, ...clientFlags, ...serverFlags.filter(({ name }) => name === 'datacenter')],
  rejectsArguments:
    'pass -service=NAME or -node=NAME for each name, and quote a pattern; for the details of a service, run "muster explain NAME"',
  async run(flags, io) {
    const isJson = wantsJson(flags)
    const waitMs = waitTime(flags)
    const ignoresEarlierFailures = flagIsSet(flags, 'ignore-earlier-failures')
    const query = {
      'node': flags.values.get('node'),
      'service': flags.values.get('service'),
      'revision': flagValue(flags, 'revision'),
      'settled': waitMs === undefined && !ignoresEarlierFailures ? undefined : 'true',
      'ignore-earlier-failures': ignoresEarlierFailures ? 'true' : undefined,
    }
    const client = await ApiClient.connect(flags, io)
    const request = (signal?: AbortSignal): Promise<FleetStatus> => requestStatus(client, query, signal)
    const status = await (waitMs === undefined
      ? request()
      : waitForStatus(request, { waitMs, showsProgress: io.width !== undefined }, io))
    if (isJson) printJson(io, status)
    else io.out(statusLines(status, io.width, (query.node ?? query.service) !== undefined, painter(io.color)))
    if (status.Filtered || status.Agents.Unknown.some(({ Code }) => Code === 'denied'))
      io.err(
        'ACLs may hide a part of the status. To see all of it, pass a token with agent:read, node:read and service:read on all names.\n',
      )
    return exitCodes[status.State]
  },
}
