import { evaluatePermissionQuery } from '../../../policy/index.js'
import { MusterError } from '../../../lib/errors.js'
import { json, type ApiResponse } from '../../response/api-response.js'
import type { RouteDeps } from '../../deps.js'
import { readPermissionChecks } from '../../request/acl-bodies.js'
import type { Route } from '../../route.js'
import { aclEndpoint, type AclCall } from './endpoint.js'

/** Maximum permission checks per request, as in Consul. */
const maxChecks = 64

/**
 * `/v1/internal/acl/authorize`: checks the caller's permissions, so that a UI can hide actions that would be denied.
 */
export const aclAuthorizeRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/internal/acl/authorize',
    accepts: 'forwarded',
    POST: {
      summary: 'Check several permissions at once',
      body: 'A list of `Resource`, `Segment` and `Access`.',
      ...aclEndpoint(deps, 'anybody', authorize),
    },
  },
]

function authorize({ request, caller }: AclCall): ApiResponse {
  const checks = readPermissionChecks(request.body)
  if (checks.length > maxChecks)
    throw new MusterError('ACL_QUESTION', `At most ${maxChecks} permissions may be checked at a time`, {
      status: 400,
    })
  return json(
    checks.map(check => ({
      Resource: check.resource,
      ...(check.segment !== '' && { Segment: check.segment }),
      Access: check.access,
      Allow: evaluatePermissionQuery(caller.authorizer, check),
    })),
  )
}
