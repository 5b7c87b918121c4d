import { MusterError } from '../../../lib/errors.js'
import { flagValue, selectorFlag } from '../../../lib/process/flags.js'
import type { PermissionDecisionJson } from '../../../model/api/acl.js'
import { resolveId } from '../api.js'
import { runWithErrorPrefix } from '../command-errors.js'
import { agentFlags } from '../flags.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'
import { describeBinding } from '../../../model/acl/node-binding.js'
import { formatFlag, printJson, wantsJson, asLines } from '../../output/format.js'

export const command: CliCommand = {
  usage: 'acl explain [options] RESOURCE[:NAME] read|list|write',
  description:
    'Reports whether the current token has a permission, which policy decides it, and which rule would allow it.',
  exits: [
    [0, 'allowed'],
    [1, 'unknown, because the request to the agent failed'],
    [2, 'denied'],
  ],
  examples: [
    ['muster acl explain -token 4be3... service:web write', 'can this token register the service web?'],
    ['muster acl explain -accessor 9b01 key:app/color read', 'can the token with this accessor ID read the key?'],
    ['muster acl explain operator read', 'for a resource that has no names'],
  ],
  flags: [
    selectorFlag('accessor', 'ID', 'check the token with this accessor ID or ID prefix'),
    formatFlag,
    ...agentFlags,
  ],
  interspersed: true,
  async run(flags, io) {
    const [target = '', access = '', ...more] = flags.positional
    if (target === '' || access === '' || more.length > 0)
      throw new MusterError('USAGE', 'a resource and an access level are required', { hint: 'e.g. service:web write' })
    const colon = target.indexOf(':')
    const [resource, segment] = colon < 0 ? [target, ''] : [target.slice(0, colon), target.slice(colon + 1)]
    const isJson = wantsJson(flags)
    let isAllowed = true
    const code = await runWithErrorPrefix(io, 'Error checking permissions', async () => {
      const client = await ApiClient.connect(flags, io)
      const idPrefix = flagValue(flags, 'accessor')
      const accessor = idPrefix === undefined ? undefined : await resolveId(client, 'token', idPrefix)
      const result = await client.get<PermissionDecisionJson>('/v1/acl/explain', {
        resource,
        segment,
        access,
        accessor,
      })
      isAllowed = result.Allow
      if (isJson) printJson(io, result)
      else io.out(asLines(explanation(result)))
    })
    return code === 0 && !isAllowed ? 2 : code
  },
}

function explanation(result: PermissionDecisionJson): readonly string[] {
  const name = result.Segment === '' ? '' : ` on ${JSON.stringify(result.Segment)}`
  const description = result.Description === '' ? '' : ` (${result.Description})`
  return [
    `${result.Allow ? 'allowed' : 'denied'}: ${result.Resource}:${result.Access}${name}`,
    result.AccessorID === '' ? '  for requests without a token' : `  for token ${result.AccessorID}${description}`,
    ...reasonLines(result),
  ]
}

function reasonLines(result: PermissionDecisionJson): readonly string[] {
  const { BoundNode: node, BoundDatacenter: datacenter = '' } = result
  if (node !== undefined) return [`  it ${describeBinding({ node, datacenter })}, so no rule can allow this`]
  // Of two rules for the same name, the one that denies takes precedence.
  const mustReplace = result.Rule === result.GrantedBy.replace(/"\w+"(?=(?: \})?$)/, '"deny"')
  const isFolder = result.Segment.endsWith('/') && result.GrantedBy.startsWith('key ')
  return [
    result.Rule === undefined
      ? `  no rule matches, so acl.default_policy applies: ${result.DefaultPolicy ?? ''}`
      : `  policy ${JSON.stringify(result.Policy)} says: ${result.Rule}`,
    ...(result.Allow
      ? []
      : [`  this rule would allow it${mustReplace ? ', in place of that rule' : ''}: ${result.GrantedBy}`]),
    ...(isFolder && !result.Allow
      ? [`  for all keys with this prefix, as with -recurse: ${result.GrantedBy.replace('key', 'key_prefix')}`]
      : []),
  ]
}
