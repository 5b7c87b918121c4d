import { runWithErrorPrefix } from '../command-errors.js'
import { objectFlags } from '../flags.js'
import { printObjects } from '../format-fields.js'
import type { ApiPolicy } from '../objects.js'
import { policyEntry } from '../format-objects.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'
import { wantsJson } from '../../output/format.js'

export const command: CliCommand = {
  usage: 'acl policy list [options]',
  description: 'Lists all policies, without their rules.',
  examples: [['muster acl policy list', 'all policies']],
  flags: objectFlags,
  run: async (flags, io) =>
    runWithErrorPrefix(io, 'Failed to retrieve the policy list', async () => {
      wantsJson(flags)
      const client = await ApiClient.connect(flags, io)
      printObjects(io, flags, await client.get<readonly ApiPolicy[]>('/v1/acl/policies'), policyEntry)
    }),
}
