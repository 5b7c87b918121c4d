import { randomUUID } from 'node:crypto'
import { createRole, deleteRole, updateRole } from '../../../acl/store/index.js'
import type { Role } from '../../../catalog/index.js'
import type { ConsulVersion } from '../../../consul-version.js'
import { MusterError } from '../../../lib/errors.js'
import { json, type ApiResponse } from '../../response/api-response.js'
import { absentObject, deletedObject } from '../../response/rejections.js'
import type { RouteDeps } from '../../deps.js'
import { waiting } from '../../parameters.js'
import { builtJson } from '../../reads/reads.js'
import { required } from '../../reads/selection.js'
import { readRole } from '../../request/acl-bodies.js'
import type { ApiRequest, Route } from '../../route.js'
import { roleJson } from '../../serializers/acl-json.js'
import { casParameter, withCas } from './check-and-set.js'
import { aclEndpoint } from './endpoint.js'
import { mappedJsonList } from '../../response/body-serializer.js'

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
      ...aclEndpoint(deps, 'acl:write', ({ request }) => create(deps, request), 'primary'),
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
      ...aclEndpoint(deps, 'acl:write', ({ request }) => update(deps, request), 'primary'),
    },
    DELETE: {
      summary: 'Delete a role',
      parameters: casParameter,
      ...aclEndpoint(deps, 'acl:write', ({ request }) => remove(deps, request), 'primary'),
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
  const text = required(request.rest, 'Bad request: Missing role ID')
  return reads.respondUncached(request, catalog.roles.topics.all(), () => {
    const role = find(text)
    return role === undefined
      ? absentObject(request.consul, 'role')
      : builtJson(JSON.stringify(roleJson(role, catalog, request.consul)))
  })
}

async function create({ catalog }: RouteDeps, { body, consul, cause }: ApiRequest): Promise<ApiResponse> {
  const input = readRole(body, consul)
  assertSameId(input.id, '')
  return roleResponse(
    catalog,
    (await catalog.execute(createRole({ ...input, id: randomUUID() }), cause)).result,
    consul,
  )
}

async function update({ catalog }: RouteDeps, { body, rest, query, consul, cause }: ApiRequest): Promise<ApiResponse> {
  const id = required(rest, 'Bad request: Missing role ID')
  const input = readRole(body, consul)
  assertSameId(input.id, id)
  const command = withCas(query, 'role', id, updateRole({ ...input, id }))
  return roleResponse(catalog, (await catalog.execute(command, cause)).result, consul)
}

function assertSameId(input: string, id: string): void {
  if (input !== '' && input !== id)
    throw new MusterError('ACL_ID', 'Bad request: Role ID in URL and payload do not match', { status: 400 })
}

async function remove({ catalog }: RouteDeps, { rest, query, consul, cause }: ApiRequest): Promise<ApiResponse> {
  const id = required(rest, 'Bad request: Missing role ID')
  const command = withCas(query, 'role', id, deleteRole(id))
  return deletedObject(consul, 'role', (await catalog.execute(command, cause)).result)
}

function roleResponse(catalog: RouteDeps['catalog'], id: string, consul: ConsulVersion): ApiResponse {
  const role = catalog.roles.get(id)
  if (role === undefined) throw new MusterError('ACL_GONE', 'the role was deleted immediately after it was written')
  return json(roleJson(role, catalog, consul))
}
