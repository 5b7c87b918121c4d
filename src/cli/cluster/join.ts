import { MusterError } from '../../lib/errors.js'
import { flagIsSet } from '../../lib/process/flags.js'
import { ApiClient } from '../api/client.js'
import { clientFlags } from '../api/client-settings.js'
import type { CliCommand } from '../command.js'
import { errorLines } from '../output/error-lines.js'

export const command: CliCommand = {
  usage: 'join [options] ADDRESS...',
  description:
    'Joins the agent to the cluster of the agents at these addresses (host or host:port). Succeeds if at least one of them responds.',
  examples: [
    ['muster join 10.0.0.1', 'through the agent on that machine'],
    ['muster join -wan 192.0.2.1', 'join this server to the servers of another datacenter'],
  ],
  flags: [{ name: 'wan', type: 'bool', help: 'join servers of another datacenter, at their WAN port' }, ...clientFlags],
  async run(flags, io) {
    if (flags.positional.length === 0) throw new MusterError('USAGE', 'At least one address to join must be specified.')
    const client = await ApiClient.connect(flags, io)
    let joined = 0
    for (const address of flags.positional) {
      try {
        await client.put(`/v1/agent/join/${encodeURIComponent(address)}`, {
          wan: flagIsSet(flags, 'wan') ? '1' : undefined,
        })
        joined += 1
      } catch (error) {
        if (error instanceof MusterError && error.code === 'CLI_UNREACHABLE') throw error
        // What follows `=` is an auto-join entry, which may hold secrets.
        io.err(errorLines(`Error joining address '${address.replace(/=.*/s, '=...')}'`, error))
      }
    }
    if (joined === 0) {
      io.err('Failed to join any nodes.\n')
      return 1
    }
    io.out(`Successfully joined cluster by contacting ${joined} nodes.\n`)
    return 0
  },
}
