import { flagValue } from '../../../lib/process/flags.js'
import { namedId, readObject } from '../api.js'
import { runWithErrorPrefix } from '../command-errors.js'
import { idFlag, nameFlag, objectFlags } from '../flags.js'
import type { Policy } from '../objects.js'
import { printPolicy } from '../format-objects.js'
import { Client } from '../../api/client.js'
import type { Command } from '../../command.js'
import { wantsJson } from '../../output/format.js'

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
