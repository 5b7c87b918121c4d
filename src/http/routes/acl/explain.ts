import type { PermissionDecisionJson } from '../../../model/api/acl.js'
import { explainPermissionQuery } from '../../../policy/index.js'
import { liveToken } from '../../../acl/store/index.js'
import { permissionDenied } from '../../../catalog/index.js'
import { json, type ApiResponse } from '../../response/api-response.js'
import type { RouteDeps } from '../../deps.js'
import type { Route } from '../../route.js'
import { aclEndpoint, type AclCall } from './endpoint.js'

/** `/v1/acl/explain`: reports whether a token has a permission, and which policy decides that. */
export const aclExplainRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/acl/explain',
    accepts: 'forwarded',
    GET: {
      summary: 'Check whether a token has a permission',
      parameters: {
        resource: 'The resource type, such as `service`, `key` or `node`.',
        segment: 'The resource name.',
        access: '`read`, `list` or `write`.',
        accessor: 'Check the token with this accessor ID instead of your own.',
      },
      ...aclEndpoint(deps, 'anybody', call => explain(deps, call)),
    },
  },
]

/** Any caller may check its own token; checking another requires acl:read. */
function explain({ catalog, clock }: RouteDeps, { request, caller, permissions, defaultPolicy }: AclCall): ApiResponse {
  const { query } = request
  const accessor = query.first('accessor')
  if (accessor !== '' && !caller.authorizer.allows('acl', 'read')) throw permissionDenied()
  const subject = accessor === '' ? caller : permissions.of(liveToken(catalog, accessor, clock.now()).secret)
  const check = {
    resource: query.first('resource'),
    segment: query.first('segment'),
    access: query.first('access'),
  }
  const { allowed, decidedBy, grantedBy, binding } = explainPermissionQuery(subject.authorizer, check)
  return json({
    Resource: check.resource,
    Segment: check.segment,
    Access: check.access,
    Allow: allowed,
    AccessorID: subject.token?.accessor ?? '',
    Description: catalog.tokens.get(subject.token?.accessor ?? '')?.description ?? '',
    ...(decidedBy === undefined
      ? { DefaultPolicy: defaultPolicy }
      : { Policy: decidedBy.policy, Rule: decidedBy.rule }),
    GrantedBy: grantedBy,
    ...(binding !== undefined && { BoundNode: binding.node, BoundDatacenter: binding.datacenter }),
  } satisfies PermissionDecisionJson)
}
