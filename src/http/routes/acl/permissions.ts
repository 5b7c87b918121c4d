import { bindingOf, policySourcesOf } from '../../../acl/store/index.js'
import { permissionDenied } from '../../../catalog/index.js'
import { sameName } from '../../../lib/text/same-name.js'
import { json, type ApiResponse } from '../../response/api-response.js'
import type { RouteDeps } from '../../deps.js'
import type { Route } from '../../route.js'
import { aclEndpoint, type AclCall } from './endpoint.js'

/**
 * `/v1/internal/acl/rights`: returns the data that defines the caller's permissions in the `?for=` datacenter, for
 * datacenters that do not replicate tokens.
 */
export const aclPermissionsRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/internal/acl/rights',
    accepts: 'forwarded',
    GET: {
      summary: 'Resolve a token for another datacenter',
      parameters: { for: 'The datacenter of the requesting server.' },
      ...aclEndpoint(deps, 'anybody', call => describePermissions(deps, call)),
    },
  },
]

function describePermissions({ catalog, settings }: RouteDeps, { request, caller }: AclCall): ApiResponse {
  const { datacenter } = settings()
  const forDatacenter = request.query.first('for') || datacenter
  const token = catalog.tokens.get(caller.token?.accessor ?? '')
  if (token?.local === true && !sameName(forDatacenter, datacenter))
    throw permissionDenied(`This is a local token in datacenter ${JSON.stringify(datacenter)}`)
  return json({
    accessor: token?.accessor,
    expires: token?.expirationTime,
    binding: bindingOf(token, forDatacenter),
    parts: token === undefined ? [] : policySourcesOf(catalog, token, forDatacenter),
  })
}
