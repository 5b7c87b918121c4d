import { boolFlag, flagIsSet, flagValue, stringFlag } from '../../lib/process/flags.js'
import { ApiClient } from '../api/client.js'
import { clientFlags } from '../api/client-settings.js'
import type { CliCommand } from '../command.js'

export const command: CliCommand = {
  usage: 'monitor [options]',
  description:
    'Streams the logs of the agent at any level, regardless of the level that the agent is configured with. Exits with 0 on Ctrl-C and with 1 if the connection to the agent closes.',
  examples: [
    ['muster monitor', 'INFO and above'],
    ['muster monitor -log-level=debug', 'include each API request'],
    ['muster monitor -log-level=trace -log-json', 'everything, as JSON'],
  ],
  flags: [
    stringFlag('log-level', 'LEVEL', 'trace, debug, info, warn or err (default info)'),
    boolFlag('log-json', 'print one JSON object per line'),
    ...clientFlags,
  ],
  rejectsArguments: 'select a level with -log-level=LEVEL',
  async run(flags, io) {
    io.exitOnClosedOutput?.()
    const client = await ApiClient.connect(flags, io)
    const query = {
      loglevel: flagValue(flags, 'log-level') ?? 'info',
      logjson: flagIsSet(flags, 'log-json') ? 'true' : undefined,
    }
    try {
      await client.stream('/v1/agent/monitor', query, io.out, io.interrupted)
    } catch (error) {
      if (io.interrupted.aborted) return 0
      throw error
    }
    if (io.interrupted.aborted) return 0
    io.err('\nThe agent ended the log stream.\n')
    return 1
  },
}
