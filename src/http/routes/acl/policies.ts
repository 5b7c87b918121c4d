import { randomUUID } from 'node:crypto'
import { unknownKeywordWarnings } from '../../../policy/index.js'
import { readOnlyPolicyId, type Policy } from '../../../catalog/index.js'
import { createPolicy, deletePolicy, updatePolicy } from '../../../acl/store/index.js'
import { MusterError } from '../../../lib/errors.js'
import { json, type ApiResponse } from '../../response/api-response.js'
import type { RouteDeps } from '../../deps.js'
import { waiting } from '../../parameters.js'
import { readPolicy } from '../../request/acl-bodies.js'
import { warningHeader } from '../../middleware/registration-warnings.js'
import type { ApiRequest, Route } from '../../route.js'
import { policyStubJson, policyJson } from '../../serializers/acl-json.js'
import { casParameter, withCas } from './check-and-set.js'
import { aclEndpoint } from './endpoint.js'
import { mappedJsonList } from '../../response/body-serializer.js'
import { idInPath, idMismatch, objectContent, removeObject, written } from './objects.js'

/** `/v1/acl/policies` and `/v1/acl/policy`. */
export const aclPolicyRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/acl/policies',
    accepts: 'forwarded',
    GET: {
      summary: 'List policies',
      parameters: waiting,
      ...aclEndpoint(deps, 'acl:read', ({ request }) => list(deps, request)),
    },
  },
  {
    path: '/v1/acl/policy',
    accepts: 'forwarded',
    PUT: {
      summary: 'Create a policy',
      body: '`Name` and `Rules`, with `Description` and `Datacenters`.',
      ...aclEndpoint(deps, 'acl:write', ({ request }) => create(deps, request), 'primary'),
    },
  },
  {
    path: '/v1/acl/policy/*',
    accepts: 'forwarded',
    GET: {
      summary: 'Show a policy',
      parameters: waiting,
      ...aclEndpoint(deps, 'acl:read', ({ request }) => show(deps, request, id => deps.catalog.policies.get(id))),
    },
    PUT: {
      summary: 'Update a policy',
      parameters: casParameter,
      body: 'The complete policy, as returned by a read.',
      ...aclEndpoint(deps, 'acl:write', ({ request }) => update(deps, request), 'primary'),
    },
    DELETE: {
      summary: 'Delete a policy',
      parameters: casParameter,
      ...aclEndpoint(
        deps,
        'acl:write',
        ({ request }) => removeObject(deps, request, 'policy', deletePolicy),
        'primary',
      ),
    },
  },
  {
    path: '/v1/acl/policy/name/*',
    accepts: 'forwarded',
    GET: {
      summary: 'Show a policy by its name',
      parameters: waiting,
      ...aclEndpoint(deps, 'acl:read', ({ request }) => show(deps, request, name => deps.catalog.policies.named(name))),
    },
  },
]

function list({ catalog, reads }: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  return reads.respondUncached(request, catalog.policies.topics.all(), () =>
    mappedJsonList(
      catalog.policies.all().filter(({ id }) => id !== readOnlyPolicyId || request.consul.listsReadOnlyPolicy),
      policy => policyStubJson(policy, catalog),
    ),
  )
}

function show(
  { catalog, reads }: RouteDeps,
  request: ApiRequest,
  find: (text: string) => Policy | undefined,
): Promise<ApiResponse> {
  const text = idInPath(request, 'policy')
  return reads.respondUncached(request, catalog.policies.topics.all(), () => {
    const policy = find(text)
    return objectContent(request, 'policy', policy && policyJson(policy, catalog))
  })
}

async function create({ catalog }: RouteDeps, { body, cause }: ApiRequest): Promise<ApiResponse> {
  const input = readPolicy(body)
  if (input.id !== '')
    throw new MusterError('ACL_ID', 'Bad request: Cannot specify the ID when creating a new policy', { status: 400 })
  return policyResponse(catalog, (await catalog.execute(createPolicy({ ...input, id: randomUUID() }), cause)).result)
}

async function update({ catalog }: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const { body, query, cause } = request
  const id = idInPath(request, 'policy')
  const input = readPolicy(body)
  if (input.id !== '' && input.id !== id) throw idMismatch('Policy ID')
  const command = withCas(query, 'policy', id, updatePolicy({ ...input, id }))
  return policyResponse(catalog, (await catalog.execute(command, cause)).result)
}

/** Returns the written policy, with a warning header for unknown keywords in its rules. */
function policyResponse(catalog: RouteDeps['catalog'], id: string): ApiResponse {
  const policy = written('policy', catalog.policies.get(id))
  return json(policyJson(policy, catalog), 200, warningHeader(unknownKeywordWarnings(policy.rules)))
}
