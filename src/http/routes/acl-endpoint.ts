import { aclNotFound } from '../../catalog/index.js'
import { anonymousAccessor, type Caller } from '../../common/access.js'
import { aclDisabled } from '../access/acl-disabled.js'
import type { Answer } from '../answer/answer.js'
import type { AclParts, Deps } from '../deps.js'
import type { RequestNeeds } from '../access/needs.js'
import type { About, ApiRequest, Operation } from '../route.js'
import { aclHomes, type AclHomes } from './acl-homes.js'

/** A request about access control, and whose it is. */
export interface AclCall extends AclParts {
  readonly request: ApiRequest
  readonly caller: Caller
  /** What the caller brought, '' for nothing. */
  readonly secret: string
}

/**
 * What a caller needs: a right on access control, a token that there is, or nothing at all: `anybody` is told apart by
 * what they bring, for `nothing` that is not even looked at.
 */
export type AclNeeds = 'acl:read' | 'acl:write' | 'token' | 'anybody' | 'nothing'

/**
 * An endpoint of access control: it says so where that is off, and answers those who may ask it.
 * @param home the datacenter that it is about; this one unless given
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

/** Whether the caller may see secrets, and not only that there are some. */
export const seesSecrets = ({ caller }: { readonly caller: Pick<Caller, 'authorizer'> }): boolean =>
  caller.authorizer.allows('acl', 'write')
