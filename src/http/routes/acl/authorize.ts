import { evaluatePermissionQuery } from '../../../acl/policy/index.js'
import { MusterError } from '../../../lib/errors.js'
import { json, type ApiResponse } from '../../response/api-response.js'
import type { Deps } from '../../deps.js'
import { readPermissionChecks } from '../../request/acl-bodies.js'
import type { Route } from '../../route.js'
import { aclEndpoint, type AclCall } from './endpoint.js'

/** Maximum permission checks per request, as in Consul. */
const maxQuestions = 64

/**
 * `/v1/internal/acl/authorize`: checks the caller's permissions, so that a UI can hide actions that would be denied.
 */
export const aclAuthorizeRoutes = (deps: Deps): readonly Route[] => [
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
  const questions = readPermissionChecks(request.body)
  if (questions.length > maxQuestions)
    throw new MusterError('ACL_QUESTION', `At most ${maxQuestions} permissions may be checked at a time`, {
      status: 400,
    })
  return json(
    questions.map(question => ({
      Resource: question.resource,
      ...(question.segment !== '' && { Segment: question.segment }),
      Access: question.access,
      Allow: evaluatePermissionQuery(caller.authorizer, question),
    })),
  )
}
