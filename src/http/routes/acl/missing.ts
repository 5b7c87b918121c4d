import type { DenialReportJson } from '../../../model/api/acl.js'
import type { MissingPermission, DenialRecord } from '../../../policy/index.js'
import { json, type ApiResponse } from '../../response/api-response.js'
import type { RouteDeps } from '../../deps.js'
import type { Route } from '../../route.js'
import { aclEndpoint, type AclCall } from './endpoint.js'

/** `/v1/acl/missing`: lists the denials of the last hour and the rules that would grant them. Not in Consul. */
export const aclMissingRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/acl/missing',
    accepts: 'forwarded',
    GET: {
      summary: 'List recent denials and the rules that would grant them',
      details: 'Covers the last hour.',
      parameters: { accessor: 'Only denials of the token with this accessor ID.' },
      ...aclEndpoint(deps, 'acl:read', call => missing(deps, call)),
    },
  },
]

async function missing(
  { catalog }: RouteDeps,
  { request, permissions, collectDenials }: AclCall,
): Promise<ApiResponse> {
  const requested = request.query.first('accessor')
  const accessorFilter = catalog.tokens.get(requested)?.accessor ?? requested
  const { denials: all, unresponsive } = await collectDenials(accessorFilter === '' ? undefined : accessorFilter)
  return json({
    Tokens: [...all].flatMap(([accessor, denials]) => {
      const token = catalog.tokens.get(accessor)
      // A deleted token needs no rules.
      if (token === undefined) return []
      const { missing, rules, denied } = permissions.missing(
        token,
        denials.map(denial => denial.permission),
      )
      if (missing.length === 0) return []
      return [
        {
          AccessorID: accessor,
          Description: token.description,
          Refused: denials.filter(denial => missing.includes(denial.permission)).map(denialJson),
          Rules: rules.join('\n'),
          Denied: denied.map(({ permission, policy, rule }) => ({
            ...permissionJson(permission),
            Policy: policy,
            Rule: rule,
          })),
        },
      ]
    }),
    Unanswered: unresponsive,
  } satisfies DenialReportJson)
}

const permissionJson = ({ resource, name, isPrefix, access }: MissingPermission) => ({
  Resource: resource,
  ...(name !== undefined && { Segment: name }),
  ...(isPrefix && { AllBelow: true }),
  Access: access,
})

const denialJson = ({ permission, count, last }: DenialRecord) => ({
  ...permissionJson(permission),
  Count: count,
  LastTime: new Date(last).toISOString(),
})
