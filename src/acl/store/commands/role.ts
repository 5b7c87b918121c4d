import { sameData } from '../../../lib/data/plain-data.js'
import { isUuid } from '../../../lib/text/uuid.js'
import { encodeRole } from '../../../catalog/acl/acl-codec.js'
import { assertNamed, invalidAcl } from '../../../catalog/acl/names.js'
import { unlessDeclared } from '../../../catalog/acl/origins.js'
import type { RoleData } from '../../../catalog/acl/types.js'
import type { CatalogReads, CatalogCommand } from '../../../catalog/api.js'
import { withoutRevisions } from '../../../catalog/fields.js'
import { aclRoleKey, aclRoleNameKey } from '../../../catalog/keys.js'
import { drafted } from '../../../catalog/commands/draft.js'
import { resolveIdentities, resolveLinks, type GrantsRequest } from './grants.js'
import { namedWrites } from './named.js'

export interface RoleRequest extends GrantsRequest {
  readonly id: string
  readonly name: string
  readonly description: string
}

/** Creates a role and returns its ID. Rejects with ACL_INVALID and Consul's message. */
export const createRole = (request: RoleRequest): CatalogCommand<string> =>
  drafted((draft, state) => {
    assertNamed('Role', request.name, request.description)
    if (state.roles.named(request.name) !== undefined)
      throw invalidAcl(`Invalid Role: A Role with Name ${JSON.stringify(request.name)} already exists`)
    roleWrites.put(draft, roleOf(state, request), undefined)
    return request.id
  })

/** {@link replaceRole} for the API. Also rejects a role declared in a config file. */
export const updateRole = (request: RoleRequest): CatalogCommand<string> =>
  unlessDeclared('role', request.id, replaceRole(request))

/** Replaces a role. Writes only if it differs. Rejects like {@link createRole}, and also if the role does not exist. */
export const replaceRole = (request: RoleRequest): CatalogCommand<string> =>
  drafted((draft, state) => {
    assertNamed('Role', request.name, request.description)
    if (!isUuid(request.id)) throw invalidAcl('Role ID invalid UUID')
    const existing = state.roles.get(request.id)
    if (existing === undefined) throw invalidAcl(`cannot find role ${request.id}`)
    const holder = state.roles.named(request.name)
    if (holder !== undefined && holder.id !== existing.id)
      throw invalidAcl(`Invalid Role: A role with name ${JSON.stringify(request.name)} already exists`)
    const after = { ...roleOf(state, request), id: existing.id }
    if (!sameData(withoutRevisions(existing), after)) roleWrites.put(draft, after, existing)
    return existing.id
  })

/** {@link removeRole} for the API. Also rejects a role declared in a config file. */
export const deleteRole = (id: string): CatalogCommand<boolean> => unlessDeclared('role', id, removeRole(id))

/** Deletes a role and returns whether it existed. Remaining links to it have no effect. */
export const removeRole = (id: string): CatalogCommand<boolean> =>
  drafted((draft, state) => {
    const existing = state.roles.get(id)
    if (existing !== undefined) roleWrites.remove(draft, existing)
    return existing !== undefined
  })

const roleOf = (state: CatalogReads, request: RoleRequest): RoleData => ({
  id: request.id,
  name: request.name,
  description: request.description,
  policies: resolveLinks('policy', request.policies, state.policies),
  ...resolveIdentities(request, 'role'),
})

/** Writes or removes a role and its name key, without validation. */
export const roleWrites = namedWrites<RoleData>(aclRoleKey, aclRoleNameKey, encodeRole)
