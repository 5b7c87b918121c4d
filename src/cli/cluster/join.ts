import { MusterError } from '../../lib/errors.js'
import { boolFlag, flagIsSet, stringFlag } from '../../lib/process/flags.js'
import { isJoinString } from '../../model/acl/join-string.js'
import { ApiClient } from '../api/client.js'
import { clientFlags } from '../api/client-settings.js'
import type { CliCommand } from '../command.js'
import { waitTime } from '../input/flag-values.js'
import { errorLines } from '../output/error-lines.js'
import { readDataText } from '../input/data-argument.js'
import { enroll } from './enroll.js'

const isTokenArgument = (text: string): boolean => text === '-' || text.startsWith('@') || isJoinString(text)

export const command: CliCommand = {
  usage: 'join [options] (TOKEN [ADDRESS...] | ADDRESS...)',
  description:
    'Joins the agent to a cluster. With a join token, it gets the key and ACL tokens of its own, and restarts as a client agent or a server; - reads the token from stdin, and @FILE from a file. With only addresses (host or host:port), it joins the agents there, and succeeds if at least one of them responds.',
  examples: [
    ['muster join muster1_client_...', 'with a token from "muster init" or "muster join-token create"'],
    ['muster join - < join.token', 'so that the token does not appear in the process list'],
    ['muster join 10.0.0.1', 'through the agent on that machine'],
    ['muster join -wan 192.0.2.1', 'join this server to the servers of another datacenter'],
  ],
  flags: [
    boolFlag('wan', 'join servers of another datacenter, at their WAN port'),
    stringFlag(
      'wait',
      'DURATION',
      'with a token: how long to wait for a server, and then until the agent is ready (default 1m)',
    ),
    ...clientFlags,
  ],
  async run(flags, io) {
    if (flags.positional.length === 0) throw new MusterError('USAGE', 'At least one address to join must be specified.')
    const [source, ...others] = flags.positional.filter(isTokenArgument)
    if (source !== undefined) {
      if (others.length > 0 || flagIsSet(flags, 'wan'))
        throw new MusterError('USAGE', 'Specify one join token, and no -wan with it.')
      const addresses = flags.positional.filter(argument => argument !== source)
      const options = { token: await readDataText(source, io), addresses, waitMs: waitTime(flags) ?? 60_000 }
      await enroll(await ApiClient.connect(flags, io), options, io)
      return 0
    }
    if (waitTime(flags) !== undefined) throw new MusterError('USAGE', '-wait is for a join token only.')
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
