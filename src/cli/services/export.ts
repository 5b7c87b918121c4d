import { jsonOf } from '../../api-client/response.js'
import { MusterError } from '../../lib/errors.js'
import { printable } from '../../lib/text/printable.js'
import type { ExportJson } from '../../model/api/agent.js'
import { ApiClient } from '../api/client.js'
import { clientFlags } from '../api/client-settings.js'
import { unsupportedCommand } from '../api/consul-agent.js'
import type { CliCommand } from '../command.js'

export const command: CliCommand = {
  usage: 'services export [options]',
  description:
    "Prints the services that were registered with this agent through the API, with their checks, as a JSON5 file. When you save the file in the agent's configuration directory, it takes the services over, and their checks retain their status. Tokens, and the secrets that muster recognizes in URLs, headers, bodies and arguments, become references to environment variables. Read the file before you commit it, because muster cannot recognize every secret. With ACLs, your token needs agent:write, and service:read on all services; root on the agent's machine needs no token.",
  exits: [
    [0, 'all services of the API were printed'],
    [1, 'nothing was printed, because there is no service to export or the request failed'],
    [2, 'the file is valid, but lacks the services that a warning names'],
  ],
  examples: [
    ['muster services export', 'read the file first'],
    ['muster services export > /etc/muster/exported.json5', 'take the services over; choose a new file name'],
  ],
  flags: clientFlags,
  rejectsArguments: 'it prints all services that were registered through the API; to save them, add "> FILE"',
  async run(flags, io) {
    const client = await ApiClient.connect(flags, io)
    const response = await client.request('GET', '/v1/agent/export')
    if (response.status === 404) throw await unsupportedCommand(client, 'services export')
    const { Text, Variables, Skipped, Warnings } = jsonOf<ExportJson>(response)
    io.out(Text)
    for (const warning of [...Skipped, ...Warnings]) io.err(`Warning: ${printable(warning)}\n`)
    if (Text === '')
      throw new MusterError('CLI_NOTHING_TO_EXPORT', `the agent at ${client.endpoint} has no service to export`, {
        hint: 'only services with the origin "api" are exported; "muster services" shows the origins',
      })
    if (Variables.length > 0) {
      io.err('note: the agent loads this file only if it was started with -config-expand-env and these variables:\n')
      io.err(Variables.map(name => `  ${name}\n`).join(''))
    }
    return Skipped.length === 0 ? 0 : 2
  },
}
