import { flagValue } from '../../../lib/process/flags.js'
import { idFromFlags, readObject } from '../api.js'
import { runWithErrorPrefix } from '../command-errors.js'
import { idFlag, nameFlag, objectFlags } from '../flags.js'
import type { ApiPolicy } from '../objects.js'
import { printPolicy } from '../format-objects.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'
import { wantsJson } from '../../output/format.js'

export const command: CliCommand = {
  usage: 'acl policy read [options]',
  description: 'Shows a policy with its rules.',
  examples: [['muster acl policy read -name global-management', 'by name']],
  flags: [idFlag('policy'), nameFlag('policy'), ...objectFlags],
  run: async (flags, io) => {
    const label = JSON.stringify(flagValue(flags, 'id') ?? flagValue(flags, 'name') ?? '')
    return runWithErrorPrefix(io, `Error reading policy ${label}`, async () => {
      wantsJson(flags)
      const client = await ApiClient.connect(flags, io)
      const id = await idFromFlags(client, 'policy', flags)
      const missing = `Policy not found with ID ${JSON.stringify(id)}`
      printPolicy(io, flags, await readObject<ApiPolicy>(client, `/v1/acl/policy/${id}`, missing))
    })
  },
}
