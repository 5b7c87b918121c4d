import type { MissingPermission, DenialRecord } from '../../../acl/policy/index.js'
import { json, type ApiResponse } from '../../response/api-response.js'
import type { Deps } from '../../deps.js'
import type { Route } from '../../route.js'
import { aclEndpoint, type AclCall } from './endpoint.js'

/** `/v1/acl/missing`: lists the denials of the last hour and the rules that would grant them. Not in Consul. */
export const aclMissingRoutes = (deps: Deps): readonly Route[] => [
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

async function missing({ catalog }: Deps, { request, rights, refused: gather }: AclCall): Promise<ApiResponse> {
  const given = request.query.first('accessor')
  const wanted = catalog.tokens.get(given)?.accessor ?? given
  const { refused: all, unanswered } = await gather(wanted === '' ? undefined : wanted)
  return json({
    Tokens: [...all].flatMap(([accessor, refused]) => {
      const token = catalog.tokens.get(accessor)
      // A deleted token needs no rules.
      if (token === undefined) return []
      const { lacked, rules, denied } = rights.missing(
        token,
        refused.map(denial => denial.lacked),
      )
      if (lacked.length === 0) return []
      return [
        {
          AccessorID: accessor,
          Description: token.description,
          Refused: refused.filter(denial => lacked.includes(denial.lacked)).map(denialJson),
          Rules: rules.join('\n'),
          Denied: denied.map(({ right, policy, rule }) => ({ ...permissionJson(right), Policy: policy, Rule: rule })),
        },
      ]
    }),
    Unanswered: unanswered,
  })
}

const permissionJson = ({ resource, name, isPrefix, access }: MissingPermission) => ({
  Resource: resource,
  ...(name !== undefined && { Segment: name }),
  ...(isPrefix && { AllBelow: true }),
  Access: access,
})

const denialJson = ({ lacked, count, last }: DenialRecord) => ({
  ...permissionJson(lacked),
  Count: count,
  LastTime: new Date(last).toISOString(),
})
