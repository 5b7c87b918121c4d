import { isUnknownToOlderServer } from '../../compat/unknown-route.js'
import { MusterError } from '../../lib/errors.js'
import type { FleetStatus } from '../../model/fleet-status.js'
import { ApiClient, unexpected } from '../api/client.js'
import { clientFlags, serverFlags } from '../api/client-settings.js'
import type { CliCommand } from '../command.js'
import { formatFlag, printJson, wantsJson } from '../output/format.js'
import { statusLines } from './lines.js'

const exitCodes = { ok: 0, failing: 2, unknown: 3 }

export const command: CliCommand = {
  usage: 'status [options]',
  description:
    'Shows whether the servers are healthy, whether every agent of the datacenter runs what its files say, which services are down, and how old the last snapshot is. Agents report their problems with each heartbeat, so a new problem can take some seconds to appear. With ACLs, it needs `agent:read`, `node:read` and `service:read`.',
  exits: [
    [0, 'nothing is wrong, apart from warnings and services that are degraded or in maintenance'],
    [1, 'the status could not be read'],
    [2, 'a server is unhealthy, a service is down, or an agent has failed, has an error or differs from its files'],
    [3, 'nothing is known to be wrong, but the problems of some agents are unknown'],
  ],
  examples: [
    ['muster status', 'on any machine, after a deployment'],
    ['muster status -format=json', 'with the names of all affected nodes'],
  ],
  flags: [formatFlag, ...clientFlags, ...serverFlags.filter(({ name }) => name === 'datacenter')],
  rejectsArguments: 'for one service, run "muster explain NAME"; for one machine, run "muster doctor" on it',
  async run(flags, io) {
    const isJson = wantsJson(flags)
    const response = await (await ApiClient.connect(flags, io)).request('GET', '/v1/status/fleet')
    if (response.status === 404 || isUnknownToOlderServer(response))
      throw new MusterError('CLI_ANSWER', 'the agent or its server cannot show the status of the fleet', {
        hint: 'this command requires muster 0.5.0 or later on both the agent and its server',
      })
    if (response.status !== 200) throw unexpected(response)
    const status = JSON.parse(response.body) as FleetStatus
    if (isJson) printJson(io, status)
    else io.out(statusLines(status, io.width))
    if (status.Filtered || status.Agents.Unknown.some(({ Code }) => Code === 'denied'))
      io.err(
        'ACLs may hide a part of the status. To see all of it, pass a token with agent:read, node:read and service:read on all names.\n',
      )
    return exitCodes[status.State]
  },
}
