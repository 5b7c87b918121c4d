import { flagIsSet, flagValue } from '../../../lib/process/flags.js'
import { resolveId, idFromFlags, putPolicy } from '../api.js'
import { warnAboutDropped } from '../dropped.js'
import { runWithErrorPrefix, aclCommandError } from '../command-errors.js'
import { idFlag, objectFlags, stringFlag, boolFlag } from '../flags.js'
import type { ApiPolicy } from '../objects.js'
import { printPolicy } from '../format-objects.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'
import { readDataText } from '../../input/data-argument.js'
import { wantsJson } from '../../output/format.js'

export const command: CliCommand = {
  usage: 'acl policy update [options]',
  description: 'Updates a policy. Fields that you do not specify are unchanged.',
  examples: [
    ['muster acl policy update -name kv-read -rules @rules.hcl', 'replace the rules'],
    ['muster acl policy update -id 5a17 -name kv-readers', 'rename the policy'],
  ],
  flags: [
    idFlag('policy'),
    stringFlag('name', 'NAME', 'name of the policy; with -id, its new name'),
    stringFlag('description', 'TEXT', 'description of the policy'),
    stringFlag('rules', 'RULES', 'policy rules; @FILE reads a file, - reads stdin'),
    {
      ...stringFlag('valid-datacenter', 'NAME', 'limit the policy to this datacenter; may be given more than once'),
      repeatable: true,
    },
    boolFlag('no-merge', 'clear the fields that are not specified'),
    ...objectFlags,
  ],
  run: async (flags, io) => {
    const [idPrefix = '', name = ''] = [flagValue(flags, 'id'), flagValue(flags, 'name')]
    return runWithErrorPrefix(
      io,
      `Error updating policy ${JSON.stringify(idPrefix === '' ? name : idPrefix)}`,
      async () => {
        wantsJson(flags)
        if (idPrefix === '' && name === '') throw aclCommandError('Must specify either the -id or -name parameters')
        const client = await ApiClient.connect(flags, io)
        const id =
          idPrefix === '' ? await idFromFlags(client, 'policy', flags) : await resolveId(client, 'policy', idPrefix)
        const rules = flagValue(flags, 'rules')
        const changes = {
          ...(name !== '' && { Name: name }),
          ...(flagValue(flags, 'description') !== undefined && { Description: flagValue(flags, 'description') }),
          ...(rules !== undefined && { Rules: await readDataText(rules, io) }),
          ...(flags.values.has('valid-datacenter') && { Datacenters: flags.values.get('valid-datacenter') }),
        }
        const before = await client.get<ApiPolicy>(`/v1/acl/policy/${id}`)
        const body = { ...(!flagIsSet(flags, 'no-merge') && before), ...changes, ID: id }
        const policy = await putPolicy(client, io, `/v1/acl/policy/${id}`, body)
        printPolicy(io, flags, policy)
        warnAboutDropped(
          io,
          before,
          policy,
          '-valid-datacenter replaces the list, and -no-merge clears what is not given',
        )
      },
    )
  },
}
