import { indented, lines } from './format-fields.js'
import { tokenLines } from './format-objects.js'
import type { ApiPolicy, ApiRole, ApiToken } from './objects.js'

/** A token with its resolved policies and roles, and the agent's ACL defaults. */
export interface ExpandedToken extends ApiToken {
  readonly ExpandedPolicies?: readonly ApiPolicy[]
  readonly ExpandedRoles?: readonly ApiRole[]
  readonly AgentACLDefaultPolicy: string
  readonly AgentACLDownPolicy: string
  readonly ResolvedByAgent: string
}

/** Formats a token, its policies with their rules, its roles, and the agent's default and down policies. */
export function expandedLines(token: ExpandedToken, withMeta: boolean): readonly string[] {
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
