import { jsonOf } from '../../../api-client/response.js'
import { flagValue, stringFlag } from '../../../lib/process/flags.js'
import type { PolicyJson } from '../../../model/api/acl.js'
import { runWithErrorPrefix, aclCommandError } from '../command-errors.js'
import { objectFlags } from '../flags.js'
import { linksFromFlags } from '../link-flags.js'
import { printPolicy } from '../format-objects.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'
import { wantsJson } from '../../output/format.js'

export const command: CliCommand = {
  usage: 'acl templated-policy preview [options]',
  description: 'Shows the policy that a policy template generates.',
  examples: [['muster acl templated-policy preview -name builtin/service -var name:web', 'for the service web']],
  flags: [
    stringFlag('templated-policy', 'NAME', 'name of the template', { aliases: ['name'] }),
    stringFlag('var', 'NAME:VALUE', 'template variable, e.g. name:web', { repeatable: true }),
    stringFlag(
      'templated-policy-file',
      'FILE',
      'file with a templated policy, e.g. TemplatedPolicy "builtin/service" { Name = "web" }',
      { aliases: ['file'] },
    ),
    ...objectFlags,
  ],
  rejectsArguments: 'select one template with -name=NAME, and set its variable with -var=name:VALUE',
  run: async (flags, io) => {
    const name = flagValue(flags, 'templated-policy') ?? ''
    return runWithErrorPrefix(io, `Failed to generate the templated policy preview ${name}`.trimEnd(), async () => {
      wantsJson(flags)
      const client = await ApiClient.connect(flags, io)
      const [templated, another] = (await linksFromFlags(client, flags, io)).TemplatedPolicies
      if (templated === undefined) throw aclCommandError('Must specify the -name or -file parameter')
      if (another !== undefined) throw aclCommandError('Can only preview a single templated policy at a time.')
      const path = `/v1/acl/templated-policy/preview/${encodeURIComponent(templated.TemplateName)}`
      const response = await client.request('POST', path, {}, JSON.stringify(templated.TemplateVariables ?? {}))
      printPolicy(io, flags, jsonOf<PolicyJson>(response))
    })
  },
}
