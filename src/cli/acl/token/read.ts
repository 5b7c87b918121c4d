import { flagIsSet, flagValue } from '../../../lib/process/flags.js'
import { resolveId, readObject } from '../api.js'
import { runWithErrorPrefix, aclCommandError } from '../command-errors.js'
import { objectFlags, tokenIdFlag, boolFlag } from '../flags.js'
import { printObjects, indented, lines } from '../format-fields.js'
import { tokenLines } from '../format-objects.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'
import { wantsJson } from '../../output/format.js'
import type { ApiPolicy, ApiRole, ApiToken } from '../objects.js'

/** A token with its resolved policies and roles, and the agent's ACL defaults. */
interface ExpandedToken extends ApiToken {
  readonly ExpandedPolicies?: readonly ApiPolicy[]
  readonly ExpandedRoles?: readonly ApiRole[]
  readonly AgentACLDefaultPolicy: string
  readonly AgentACLDownPolicy: string
  readonly ResolvedByAgent: string
}

/** Formats a token, its policies with their rules, its roles, and the agent's default and down policies. */
function expandedLines(token: ExpandedToken, withMeta: boolean): readonly string[] {
  const { Policies: _policies, Roles: _roles, ...bare } = token
  return [
    ...tokenLines(bare, withMeta),
    ...(token.ExpandedPolicies ?? []).flatMap(policyLines),
    ...(token.ExpandedRoles ?? []).flatMap(role => [
      `Role Name: ${role.Name}`,
      ...lines(14, [
        ['ID', role.ID],
        ['Description', role.Description],
      ]).map(indented),
    ]),
    '',
    ...lines(20, [
      ['Default Policy', token.AgentACLDefaultPolicy],
      ['Down Policy', token.AgentACLDownPolicy],
      ['Resolved By Agent', token.ResolvedByAgent],
    ]),
  ]
}

const policyLines = (policy: ApiPolicy): readonly string[] => [
  `Policy Name: ${policy.Name}`,
  ...[
    ...lines(14, [
      ['ID', policy.ID],
      ['Description', policy.Description],
    ]),
    'Rules:',
    ...policy.Rules.split('\n').map(indented),
  ].map(indented),
]

export const command: CliCommand = {
  usage: 'acl token read [options]',
  description: 'Shows a token, either by accessor ID or the one used for this request.',
  examples: [
    ['muster acl token read -id 4be3', 'by accessor ID prefix'],
    ['muster acl token read -self', 'the current token'],
    ['muster acl token read -id 4be3 -expanded', 'with the rules of all its policies'],
  ],
  flags: [
    tokenIdFlag,
    boolFlag('self', 'show the token used for this request'),
    boolFlag('expanded', 'show the full policies and roles, and the ACL defaults of the agent'),
    ...objectFlags,
  ],
  run: async (flags, io) => {
    const [id = '', isSelf] = [flagValue(flags, 'id'), flagIsSet(flags, 'self')]
    const errorPrefix = isSelf ? 'Error reading token' : `Error reading token ${JSON.stringify(id)}`
    return runWithErrorPrefix(io, errorPrefix, async () => {
      wantsJson(flags)
      if (!isSelf && id === '') throw aclCommandError('Must specify the -id parameter')
      const client = await ApiClient.connect(flags, io)
      const path = `/v1/acl/token/${isSelf ? 'self' : await resolveId(client, 'token', id)}`
      const isExpanded = flagIsSet(flags, 'expanded')
      const missing = `Token not found with ID ${JSON.stringify(id)}`
      const token = await readObject<ExpandedToken>(client, path, missing, isExpanded ? { expanded: 'true' } : {})
      printObjects(io, flags, token, isExpanded ? expandedLines : tokenLines)
    })
  },
}
