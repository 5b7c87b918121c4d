import { runWithErrorPrefix } from '../acl/failing.js'
import { objectFlags } from '../acl/flags.js'
import { printObjects } from '../acl/lines.js'
import type { Policy } from '../acl/objects.js'
import { policyEntry } from '../acl/shown.js'
import { Client } from '../client.js'
import type { Command } from '../command.js'
import { wantsJson } from '../format.js'

export const command: Command = {
  usage: 'acl policy list [options]',
  description: 'Lists all policies, without their rules.',
  examples: [['muster acl policy list', 'all policies']],
  flags: objectFlags,
  run: async (flags, io) =>
    runWithErrorPrefix(io, 'Failed to retrieve the policy list', async () => {
      wantsJson(flags)
      const client = await Client.connect(flags, io)
      printObjects(io, flags, await client.get<readonly Policy[]>('/v1/acl/policies'), policyEntry)
    }),
}
