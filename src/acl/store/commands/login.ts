import { MusterError } from '../../../lib/errors.js'
import { isLive } from '../../../catalog/acl/token-validity.js'
import { permissionDenied, unknownSecret } from '../../../catalog/acl/names.js'
import type { Grants, TokenData } from '../../../catalog/acl/types.js'
import type { CatalogCommand } from '../../../catalog/api.js'
import { aclMethodKey } from '../../../catalog/keys.js'
import { drafted } from '../../../catalog/commands/draft.js'
import { resolveIdentities } from './grants.js'
import { putToken, removeToken, type TokenIds } from './token-writes.js'

/** What the binding rules grant to an identity that an auth method has verified. */
export interface LoginRequest extends Omit<Grants, 'policies'> {
  readonly method: string
  readonly description: string
  /** Role names. Unknown roles are skipped. */
  readonly roles: readonly string[]
  /** Policy names. Unknown policies are skipped. */
  readonly policies: readonly string[]
}

/**
 * Creates a login token and returns its accessor ID. Rejects with ACL_NOT_FOUND (403) if the auth method is gone, and
 * with ACL_DENIED (403) if nothing is bound.
 */
export const createLoginToken = (request: LoginRequest, ids: TokenIds, now: number): CatalogCommand<string> =>
  drafted((draft, state) => {
    const method = state.authMethods.get(request.method)
    if (method === undefined) throw methodNotFound(request.method)
    draft.requireUnchanged(aclMethodKey(method.name), method.modified)
    const roles = request.roles.flatMap(name => state.roles.named(name)?.id ?? [])
    const policies = request.policies.flatMap(name => state.policies.named(name)?.id ?? [])
    const { serviceIdentities, nodeIdentities, templatedPolicies } = request
    if ([roles, policies, serviceIdentities, nodeIdentities, templatedPolicies].every(bound => bound.length === 0))
      throw permissionDenied()
    const local = method.tokenLocality !== 'global'
    const data: TokenData = {
      ...ids,
      description: request.description,
      policies: [...new Set(policies)],
      ...resolveIdentities(request, 'token', local),
      roles: [...new Set(roles)],
      local,
      createTime: now,
      ...(method.maxTokenTtl > 0 && { expirationTime: now + method.maxTokenTtl }),
      login: { method: method.name, instance: method.instance },
      type: '',
      rules: '',
    }
    putToken(draft, data)
    return data.accessor
  })

/**
 * Deletes a login token at its holder's request. Rejects with ACL_NOT_FOUND (403) if it does not exist, and with
 * ACL_DENIED (403) if it was not created by a login.
 */
export const logout = (secret: string, now: number): CatalogCommand<true> =>
  drafted((draft, state) => {
    const token = state.tokens.withSecret(secret)
    if (token === undefined || !isLive(state, token, now)) throw unknownSecret()
    if (token.login === undefined)
      throw permissionDenied('', 'the token was not created by a login; use "muster acl token delete" instead')
    removeToken(draft, token)
    return true as const
  })

export const methodNotFound = (name: string): MusterError =>
  new MusterError('ACL_NOT_FOUND', `ACL not found: auth method ${JSON.stringify(name)} not found`, {
    status: 403,
    hint: 'run "muster acl auth-method list" to see the existing ones',
  })
