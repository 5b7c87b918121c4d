import { jsonOf } from '../../api-client/response.js'
import { MusterError } from '../../lib/errors.js'
import { printable } from '../../lib/text/printable.js'
import { shellWord } from '../../lib/text/shell-word.js'
import type { MachineRemovalJson } from '../../model/api/operator.js'
import { clientFlags } from '../api/client-settings.js'
import { ApiClient } from '../api/client.js'
import type { CliCommand } from '../command.js'
import { pathSegment } from '../../lib/http/path-segment.js'

export const command: CliCommand = {
  usage: 'remove [options] NODE',
  description:
    'Removes a machine for good: deletes its tokens, its node and services, and its membership, also in Raft. It can return, and its name can be used again, only with a join token that is created afterwards. To remove a server, send the request to another one.',
  exits: [
    [0, 'the machine is removed, or only its previous name if it was renamed'],
    [1, 'it was not removed, or some of its tokens remain'],
  ],
  examples: [['muster remove web3', 'a machine that was shut down, lost or compromised']],
  flags: clientFlags,
  async run(flags, io) {
    const [node, ...others] = flags.positional
    if (node === undefined || others.length > 0) throw new MusterError('USAGE', 'Specify one node name.')
    const client = await ApiClient.connect(flags, io)
    const response = await client.request('DELETE', `/v1/operator/machine/${pathSegment(node)}`)
    const { Node, Server, RenamedTo, DeletedTokens, RemainingTokens } = jsonOf<MachineRemovalJson>(response)
    const removed = RenamedTo === undefined ? Node : `the previous name ${Node}`
    io.out(`Removed ${printable(removed)}, and deleted ${DeletedTokens.length} of its tokens.\n`)
    if (RenamedTo !== undefined) {
      const name = printable(RenamedTo)
      io.out(`The machine is still a member as ${name}. To remove it, run "muster remove ${shellWord(name)}".\n`)
    } else if (Server)
      io.out('Its disk has the encryption key and all data. Erase it, or else replace the key and all tokens.\n')
    for (const id of RemainingTokens)
      io.err(`Its token ${id} is still valid: run "muster acl token delete -id=${id}", or remove its declaration.\n`)
    return RemainingTokens.length === 0 ? 0 : 1
  },
}
