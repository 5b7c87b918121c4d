import { flagIsSet, flagValue, type ParsedFlags } from '../../../lib/process/flags.js'
import { errorMessage } from '../../../lib/errors.js'
import { accessorOf, resolveId, putPolicy } from '../api.js'
import { runWithErrorPrefix, aclCommandError } from '../command-errors.js'
import { objectFlags, stringFlag, boolFlag } from '../flags.js'
import { printPolicy } from '../format-objects.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'
import { readDataText } from '../../input/data-argument.js'
import { wantsJson } from '../../output/format.js'
import type { Io } from '../../output/io.js'

export const command: CliCommand = {
  usage: 'acl policy create [options]',
  description: 'Creates a policy: a named set of rules that tokens and roles can link to.',
  examples: [
    [`muster acl policy create -name kv-read -rules 'key_prefix "" { policy = "read" }'`, 'inline rules'],
    ['muster acl policy create -name kv-read -rules @rules.hcl', 'rules from a file'],
  ],
  flags: [
    stringFlag('name', 'NAME', 'name of the policy (required)'),
    stringFlag('description', 'TEXT', 'description of the policy'),
    stringFlag('rules', 'RULES', 'policy rules; @FILE reads a file, - reads stdin'),
    {
      ...stringFlag('valid-datacenter', 'NAME', 'limit the policy to this datacenter; may be given more than once'),
      repeatable: true,
    },
    stringFlag('from-token', 'ID', 'use the rules of a legacy token, translated to the current syntax'),
    boolFlag('token-secret', 'with -from-token: the ID is the secret ID of the token'),
    ...objectFlags,
  ],
  run: async (flags, io) =>
    runWithErrorPrefix(io, 'Failed to create new policy', async () => {
      wantsJson(flags)
      const name = flagValue(flags, 'name') ?? ''
      if (name === '') throw aclCommandError("Missing required '-name' flag")
      const client = await ApiClient.connect(flags, io)
      const policy = await putPolicy(client, io, '/v1/acl/policy', {
        Name: name,
        Description: flagValue(flags, 'description') ?? '',
        Rules: await rulesOf(client, flags, io),
        Datacenters: flags.values.get('valid-datacenter') ?? [],
      })
      printPolicy(io, flags, policy)
    }),
}

async function rulesOf(client: ApiClient, flags: ParsedFlags, io: Io): Promise<string> {
  const [rules, token] = [flagValue(flags, 'rules'), flagValue(flags, 'from-token')]
  if (rules !== undefined && token !== undefined) throw aclCommandError('Cannot specify both -rules and -from-token')
  if (token === undefined) return rules === undefined ? '' : await readDataText(rules, io)
  try {
    const accessor = flagIsSet(flags, 'token-secret')
      ? await accessorOf(client, token)
      : await resolveId(client, 'token', token)
    const response = await client.request('GET', `/v1/acl/rules/translate/${accessor}`)
    if (response.status === 200) return response.body
    throw aclCommandError(`Unexpected response code: ${response.status} (${response.body.trim()})`)
  } catch (error) {
    throw aclCommandError(`Error getting rules of the token: ${errorMessage(error)}`)
  }
}
