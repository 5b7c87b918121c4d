import type { ExpandedTokenJson, PolicyJson } from '../../model/api/acl.js'
import { indented, lines } from './format-fields.js'
import { tokenLines } from './format-objects.js'

/** Formats a token, its policies with their rules, its roles, and the agent's default and down policies. */
export function expandedLines(token: ExpandedTokenJson, withMeta: boolean): readonly string[] {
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

const policyLines = (policy: PolicyJson): readonly string[] => [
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
