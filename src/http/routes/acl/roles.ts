import { randomUUID } from 'node:crypto'
import { createRole, deleteRole, updateRole } from '../../../acl/store/index.js'
import type { Role } from '../../../catalog/index.js'
import { json, type ApiResponse } from '../../response/api-response.js'
import type { RouteDeps } from '../../deps.js'
import { waiting } from '../../parameters.js'
import { readRole } from '../../request/acl-bodies.js'
import type { ApiRequest, Route } from '../../route.js'
import { roleJson } from '../../serializers/acl-json.js'
import { casParameter, withCas } from './check-and-set.js'
import { aclEndpoint } from './endpoint.js'
import { mappedJsonList } from '../../response/body-serializer.js'
import { idInPath, idMismatch, objectContent, removeObject, written } from './objects.js'

/** `/v1/acl/roles` and `/v1/acl/role`. */
export const aclRoleRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/acl/roles',
    accepts: 'forwarded',
    GET: {
      summary: 'List roles',
      parameters: { ...waiting, policy: 'Only roles linked to the policy with this ID.' },
      ...aclEndpoint(deps, 'acl:read', ({ request }) => list(deps, request)),
    },
  },
  {
    path: '/v1/acl/role',
    accepts: 'forwarded',
    PUT: {
      summary: 'Create a role',
      body: '`Name`, with `Description`, `Policies`, `ServiceIdentities`, `NodeIdentities` and `TemplatedPolicies`.',
      ...aclEndpoint(deps, 'acl:write', ({ request }) => put(deps, request), 'primary'),
    },
  },
  {
    path: '/v1/acl/role/*',
    accepts: 'forwarded',
    GET: {
      summary: 'Show a role',
      parameters: waiting,
      ...aclEndpoint(deps, 'acl:read', ({ request }) => show(deps, request, id => deps.catalog.roles.get(id))),
    },
    PUT: {
      summary: 'Update a role',
      parameters: casParameter,
      body: 'The complete role, as returned by a read.',
      ...aclEndpoint(deps, 'acl:write', ({ request }) => put(deps, request, idInPath(request, 'role')), 'primary'),
    },
    DELETE: {
      summary: 'Delete a role',
      parameters: casParameter,
      ...aclEndpoint(deps, 'acl:write', ({ request }) => removeObject(deps, request, 'role', deleteRole), 'primary'),
    },
  },
  {
    path: '/v1/acl/role/name/*',
    accepts: 'forwarded',
    GET: {
      summary: 'Show a role by its name',
      parameters: waiting,
      ...aclEndpoint(deps, 'acl:read', ({ request }) => show(deps, request, name => deps.catalog.roles.named(name))),
    },
  },
]

function list({ catalog, reads }: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const policy = request.query.first('policy').toLowerCase()
  return reads.respondUncached(request, catalog.roles.topics.all(), () => {
    const found = catalog.roles.all().filter(({ policies }) => policy === '' || policies.includes(policy))
    return mappedJsonList(found, role => roleJson(role, catalog, request.consul))
  })
}

function show(
  { catalog, reads }: RouteDeps,
  request: ApiRequest,
  find: (text: string) => Role | undefined,
): Promise<ApiResponse> {
  const text = idInPath(request, 'role')
  return reads.respondUncached(request, catalog.roles.topics.all(), () => {
    const role = find(text)
    return objectContent(request, 'role', role && roleJson(role, catalog, request.consul))
  })
}

/** Updates the role that has this ID, or without an ID creates one. */
async function put(
  { catalog }: RouteDeps,
  { body, query, consul, cause }: ApiRequest,
  id?: string,
): Promise<ApiResponse> {
  const input = readRole(body, consul)
  if (input.id !== '' && input.id !== id) throw idMismatch('Role ID')
  const command =
    id === undefined
      ? createRole({ ...input, id: randomUUID() })
      : withCas(query, 'role', id, updateRole({ ...input, id }))
  const { result } = await catalog.execute(command, cause)
  return json(roleJson(written('role', catalog.roles.get(result)), catalog, consul))
}
