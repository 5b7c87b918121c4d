import { boolFlag, flagIsSet } from '../../lib/process/flags.js'
import { ApiClient } from '../api/client.js'
import { clientFlags } from '../api/client-settings.js'
import type { CliCommand } from '../command.js'
import { stopAgent } from './stop-agent.js'

export const command: CliCommand = {
  usage: 'stop [options]',
  description:
    'Stops the agent as SIGTERM does, and waits until its ports are closed. A client agent leaves first and a server does not, unless leave_on_terminate says otherwise. The agent exits with code 0, so its service manager does not start it again.',
  examples: [
    ['muster stop', 'stop an agent that runs in the background'],
    ['muster stop -restart', 'after an upgrade, without interrupting its services'],
  ],
  flags: [
    boolFlag(
      'restart',
      'stop as SIGUSR2 does: the node stays in the catalog for restart_grace, and the agent exits with code 1, so that its service manager starts it again',
    ),
    ...clientFlags,
  ],
  rejectsArguments: true,
  async run(flags, io) {
    const client = await ApiClient.connect(flags, io)
    const isRestart = flagIsSet(flags, 'restart')
    await stopAgent(client, () => client.put('/v1/agent/stop', isRestart ? { restart: 'true' } : {}), 'stopped', io)
    io.out(isRestart ? 'The agent has stopped for a restart\n' : 'The agent has stopped\n')
    return 0
  },
}
