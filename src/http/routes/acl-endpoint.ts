import { aclNotFound } from '../../catalog/index.js'
import { anonymousAccessor, type Caller } from '../../common/access.js'
import { aclDisabled } from '../access/acl-disabled.js'
import type { Answer } from '../answer/answer.js'
import type { AclParts, Deps } from '../deps.js'
import type { RequestNeeds } from '../access/needs.js'
import type { About, ApiRequest, Operation } from '../route.js'
import { aclHomes, type AclHomes } from './acl-homes.js'

/** A request to an ACL endpoint, with its caller. */
export interface AclCall extends AclParts {
  readonly request: ApiRequest
  readonly caller: Caller
  /** The caller's token; '' for none. */
  readonly secret: string
}

/**
 * The access requirement of an ACL endpoint: an ACL permission, any valid token, or none. `anybody` still resolves the
 * caller's token; `nothing` ignores it.
 */
export type AclNeeds = 'acl:read' | 'acl:write' | 'token' | 'anybody' | 'nothing'

/**
 * Defines an ACL operation, which fails if ACLs are disabled and otherwise enforces `needs`.
 * @param home selects the datacenter that handles it; defaults to this one
 */
export const aclEndpoint = (
  deps: Deps,
  needs: AclNeeds,
  answer: (call: AclCall) => Answer | Promise<Answer>,
  home?: keyof AclHomes,
): Omit<Operation, keyof About> => ({
  ...(home !== undefined && { home: aclHomes(deps)[home] }),
  needs: frameNeeds[needs],
  shows: 'nothing secret',
  answer: request => {
    const { acl } = deps
    if (acl === undefined) throw aclDisabled()
    const { caller } = request
    if (needs === 'token' && (caller.token === undefined || caller.token.accessor === anonymousAccessor))
      throw aclNotFound()
    return answer({ ...acl, request, caller, secret: caller.secret })
  },
})

const frameNeeds: Readonly<Record<AclNeeds, RequestNeeds>> = {
  'acl:read': { resource: 'acl', access: 'read' },
  'acl:write': { resource: 'acl', access: 'write' },
  'token': { decidedInside: 'any valid token' },
  'anybody': { decidedInside: 'none for your own token, `acl:read` for other tokens' },
  'nothing': 'nothing',
}

/** Whether the caller may see token secrets unredacted. */
export const seesSecrets = ({ caller }: { readonly caller: Pick<Caller, 'authorizer'> }): boolean =>
  caller.authorizer.allows('acl', 'write')
