import { flagValue } from '../../common/flags.js'
import { namedId, readObject } from '../acl/api.js'
import { runWithErrorPrefix } from '../acl/failing.js'
import { idFlag, nameFlag, objectFlags } from '../acl/flags.js'
import type { Policy } from '../acl/objects.js'
import { printPolicy } from '../acl/shown.js'
import { Client } from '../client.js'
import type { Command } from '../command.js'
import { wantsJson } from '../format.js'

export const command: Command = {
  usage: 'acl policy read [options]',
  description: 'Shows a policy with its rules.',
  examples: [['muster acl policy read -name global-management', 'by name']],
  flags: [idFlag('policy'), nameFlag('policy'), ...objectFlags],
  run: async (flags, io) => {
    const shown = JSON.stringify(flagValue(flags, 'id') ?? flagValue(flags, 'name') ?? '')
    return runWithErrorPrefix(io, `Error reading policy ${shown}`, async () => {
      wantsJson(flags)
      const client = await Client.connect(flags, io)
      const id = await namedId(client, 'policy', flags)
      const missing = `Policy not found with ID ${JSON.stringify(id)}`
      printPolicy(io, flags, await readObject<Policy>(client, `/v1/acl/policy/${id}`, missing))
    })
  },
}
