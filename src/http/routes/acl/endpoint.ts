import { aclNotFound } from '../../../catalog/index.js'
import { anonymousAccessor, type Caller } from '../../../model/acl/access.js'
import { aclDisabled } from '../../access/acl-disabled.js'
import type { ApiResponse } from '../../response/api-response.js'
import type { AclEndpointDeps, RouteDeps } from '../../deps.js'
import type { RequestRequirements } from '../../access/requirements.js'
import type { OperationDocs, ApiRequest, Operation } from '../../route.js'
import { aclHomes, type AclHomes } from './datacenter-routing.js'

export interface AclCall extends AclEndpointDeps {
  readonly request: ApiRequest
  readonly caller: Caller
  /** The caller's token; '' for none. */
  readonly secret: string
}

/**
 * The access requirement of an ACL endpoint: an ACL permission, any valid token, or none. `anybody` still resolves the
 * caller's token; `nothing` ignores it.
 */
export type AclRequirement = 'acl:read' | 'acl:write' | 'token' | 'anybody' | 'nothing'

/**
 * Defines an ACL operation, which fails if ACLs are disabled and otherwise enforces its requirement.
 * @param home selects the datacenter that handles it; defaults to this one
 */
export const aclEndpoint = (
  deps: RouteDeps,
  needs: AclRequirement,
  handle: (call: AclCall) => ApiResponse | Promise<ApiResponse>,
  home?: keyof AclHomes,
): Omit<Operation, keyof OperationDocs> => ({
  ...(home !== undefined && { home: aclHomes(deps)[home] }),
  requires: routeRequirements[needs],
  filtersBy: 'nothing',
  handler: request => {
    const { acl } = deps
    if (acl === undefined) throw aclDisabled()
    const { caller } = request
    if (needs === 'token' && (caller.token === undefined || caller.token.accessor === anonymousAccessor))
      throw aclNotFound()
    return handle({ ...acl, request, caller, secret: caller.secret })
  },
})

const routeRequirements: Readonly<Record<AclRequirement, RequestRequirements>> = {
  'acl:read': { resource: 'acl', access: 'read' },
  'acl:write': { resource: 'acl', access: 'write' },
  'token': { checkedByHandler: 'any valid token' },
  'anybody': { checkedByHandler: 'none for your own token, `acl:read` for other tokens' },
  'nothing': 'nothing',
}

/** Whether the caller may see token secrets unredacted. */
export const canReadSecrets = ({ caller }: { readonly caller: Pick<Caller, 'authorizer'> }): boolean =>
  caller.authorizer.allows('acl', 'write')
