import { unexpected } from '../../../api-client/response.js'
import { flagValue, selectorFlag } from '../../../lib/process/flags.js'
import { ApiClient } from '../../api/client.js'
import { clientFlags, serverFlags } from '../../api/client-settings.js'
import type { CliCommand } from '../../command.js'
import { errorLines } from '../../output/error-lines.js'

export const command: CliCommand = {
  usage: 'operator raft transfer-leader [options]',
  description: 'Transfers Raft leadership to another server, for example before maintenance on the leader.',
  examples: [
    ['muster operator raft transfer-leader', 'to the most suitable server'],
    ['muster operator raft transfer-leader -id=9e39f184-5cc1-4d2b-9a1e-0b7f7c2d7a11', 'to a specific server'],
  ],
  flags: [selectorFlag('id', 'ID', 'node ID of the new leader'), ...clientFlags, ...serverFlags],
  rejectsArguments: 'specify the new leader with -id=ID, which "muster operator raft list-peers" shows',
  async run(flags, io) {
    const client = await ApiClient.connect(flags, io)
    const response = await client.request('POST', '/v1/operator/raft/transfer-leader', { id: flagValue(flags, 'id') })
    if (response.status !== 200) {
      io.err(errorLines('Error transferring leadership', unexpected(response)))
      return 1
    }
    io.out('Success\n')
    return 0
  },
}
