import { unexpected } from '../../../api-client/response.js'
import { flagValue, stringFlag } from '../../../lib/process/flags.js'
import { ApiClient } from '../../api/client.js'
import { clientFlags, serverFlags } from '../../api/client-settings.js'
import type { CliCommand } from '../../command.js'
import { errorLines } from '../../output/error-lines.js'

export const command: CliCommand = {
  usage: 'operator raft remove-peer [options]',
  description:
    'Removes a permanently failed server from the Raft configuration. A running server would rejoin with a new copy of the data, so remove it with "muster leave" instead.',
  examples: [
    ['muster operator raft remove-peer -id=9e39f184-5cc1-4d2b-9a1e-0b7f7c2d7a11', 'by node ID'],
    ['muster operator raft remove-peer -address=10.0.0.3:8300', 'by Raft address'],
  ],
  flags: [
    stringFlag('id', 'ID', 'node ID of the server', { rejectsSecond: true }),
    stringFlag('address', 'IP:PORT', 'Raft address of the server', { rejectsSecond: true }),
    ...clientFlags,
    ...serverFlags,
  ],
  rejectsArguments: 'specify one server with -id=ID or -address=IP:PORT',
  async run(flags, io) {
    const id = flagValue(flags, 'id') ?? ''
    const address = flagValue(flags, 'address') ?? ''
    const usageError =
      id === '' && address === ''
        ? 'an address or id is required for the peer to remove'
        : id !== '' && address !== ''
          ? 'an address or an id is required, not both'
          : undefined
    if (usageError !== undefined) {
      io.err(`Error removing peer: ${usageError}\n`)
      return 1
    }
    const client = await ApiClient.connect(flags, io)
    const response = await client.request('DELETE', '/v1/operator/raft/peer', id === '' ? { address } : { id })
    if (response.status !== 200) {
      io.err(errorLines('Error removing peer', unexpected(response)))
      return 1
    }
    io.out(`Removed peer with ${id === '' ? `address "${address}"` : `id "${id}"`}\n`)
    return 0
  },
}
