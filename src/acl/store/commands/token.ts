import { anonymousAccessor } from '../../../model/acl/access.js'
import { nodeNameError } from '../../../model/catalog/name-limits.js'
import { sameData } from '../../../lib/data/plain-data.js'
import { sameName } from '../../../lib/text/same-name.js'
import { isUuid } from '../../../lib/text/uuid.js'
import { isLive } from '../../../catalog/acl/token-validity.js'
import { aclNotFound, assertDescription, invalidAcl } from '../../../catalog/acl/names.js'
import { unlessDeclared } from '../../../catalog/acl/origins.js'
import type { Grants, Token, TokenData } from '../../../catalog/acl/types.js'
import type { CatalogReads, CatalogCommand } from '../../../catalog/api.js'
import { withoutRevisions } from '../../../catalog/fields.js'
import { uuidError } from '../../../catalog/uuid-error.js'
import { drafted } from '../../../catalog/commands/draft.js'
import { resolveIdentities, resolveLinks, type GrantsRequest, type AclLink } from './grants.js'
import { expiryOf, type ExpiryRequest } from './token-expiry.js'
import { assertFreeId, putToken, removeToken, type TokenIds } from './token-writes.js'

/** A token as submitted by a client. `accessor` and `secret` are '' if the client did not choose them. */
export interface TokenRequest extends GrantsRequest, ExpiryRequest {
  readonly accessor: string
  readonly secret: string
  readonly description: string
  readonly roles: readonly AclLink[]
  readonly local: boolean
  /** Must be '' outside of a login. */
  readonly authMethod: string
  /** Must be '': only legacy tokens have their own rules. */
  readonly rules: string
  /** The node to bind the token to. An update without it retains the binding. */
  readonly binding?: { readonly node: string; readonly datacenter: string }
}

/**
 * Creates a token and returns its accessor ID. Rejects with ACL_INVALID and Consul's message.
 * @param generated IDs to use where the client chose none
 * @param now Unix milliseconds
 */
export const createToken = (
  request: TokenRequest,
  generated: TokenIds,
  now: number,
  maxLifetime = Infinity,
): CatalogCommand<string> =>
  drafted((draft, state) => {
    if (request.accessor !== '') assertFreeId(state, 'AccessorID', request.accessor)
    if (request.secret !== '') assertFreeId(state, 'SecretID', request.secret)
    const expirationTime = expiryOf(request, now, maxLifetime)
    if (request.authMethod !== '') throw invalidAcl('AuthMethod field is disallowed outside of Login')
    const data: TokenData = {
      accessor: request.accessor === '' ? generated.accessor : request.accessor,
      secret: request.secret === '' ? generated.secret : request.secret,
      ...contentOf(state, request),
      ...newBinding(request),
      local: request.local,
      createTime: now,
      ...(expirationTime !== undefined && { expirationTime }),
    }
    putToken(draft, data)
    return data.accessor
  })

/** {@link replaceToken} for the API. Also rejects a token declared in a config file. */
export const updateToken = (request: TokenRequest, now: number): CatalogCommand<string> =>
  unlessDeclared('token', request.accessor, replaceToken(request, now))

/**
 * Updates a token by accessor ID, keeping its secret, timestamps, auth method and binding. Writes only if it differs.
 * Upgrades a legacy token. Rejects with ACL_INVALID and Consul's message.
 */
const replaceToken = (request: TokenRequest, now: number): CatalogCommand<string> =>
  drafted((draft, state) => {
    const problem = uuidError(request.accessor)
    if (problem !== undefined)
      throw invalidAcl(`Failed acl token lookup by accessor: failed acl token lookup: ${problem}`)
    const existing = state.tokens.get(request.accessor)
    if (existing === undefined || !isLive(state, existing, now))
      throw invalidAcl(`Cannot find token ${JSON.stringify(request.accessor)}`)
    assertImmutableFields(existing, request)
    const before = withoutRevisions(existing)
    const after: TokenData = { ...before, ...contentOf(state, request, existing), ...newBinding(request, existing) }
    // The initial management token has a legacy type, which no read shows.
    if (isLegacy(before) || !sameData({ ...before, type: '' }, after)) putToken(draft, after, existing)
    return existing.accessor
  })

/**
 * Clones a token, including its expiration time and binding, and returns the new accessor ID. Rejects with
 * ACL_NOT_FOUND (403) if it does not exist, and with ACL_INVALID for login and legacy tokens.
 * @param description '' keeps the original description
 */
export const cloneToken = (
  accessor: string,
  description: string,
  generated: TokenIds,
  now: number,
): CatalogCommand<string> =>
  drafted((draft, state) => {
    const original = liveToken(state, accessor, now)
    if (original.login !== undefined) throw invalidAcl('Cannot clone a token created from an auth method')
    if (isLegacy(original)) throw invalidAcl('Cannot clone a legacy ACL with this endpoint')
    const { expirationTime: originalExpiry, ...data } = withoutRevisions(original)
    const expirationTime = expiryOf(originalExpiry === undefined ? {} : { expirationTime: originalExpiry }, now)
    assertDescription('Token', description)
    putToken(draft, {
      ...data,
      ...generated,
      description: description === '' ? data.description : description,
      type: '',
      createTime: now,
      ...(expirationTime !== undefined && { expirationTime }),
    })
    return generated.accessor
  })

/**
 * Deletes a token and returns whether it existed. Rejects the anonymous token and the caller's own with
 * ACL_INVALID, and also tokens declared in a config file.
 * @param ownSecret the caller's secret
 */
export const deleteToken = (accessor: string, ownSecret: string): CatalogCommand<boolean> =>
  unlessDeclared(
    'token',
    accessor,
    drafted((draft, state) => {
      if (!isUuid(accessor)) throw invalidAcl('Accessor ID is missing or an invalid UUID')
      if (accessor.toLowerCase() === anonymousAccessor)
        throw invalidAcl('Delete operation not permitted on the anonymous token')
      const existing = state.tokens.get(accessor)
      if (existing === undefined) return false
      if (existing.secret === ownSecret)
        throw invalidAcl("Deletion of the request's authorization token is not permitted")
      removeToken(draft, existing)
      return true
    }),
  )

/**
 * Creates or overwrites a token declared in a config file, including its secret. Writes only if it differs. Rejects
 * with ACL_INVALID and Consul's message.
 * @param now Unix milliseconds
 */
export const putDeclaredToken = (request: TokenRequest, now: number): CatalogCommand<string> =>
  drafted((draft, state) => {
    const { secret, local } = request
    const existing = state.tokens.get(request.accessor)
    // Earlier releases stored the ID in lowercase.
    const { accessor } = existing ?? request
    if (existing === undefined) assertFreeId(state, 'AccessorID', accessor)
    if (existing?.secret !== secret) assertFreeId(state, 'SecretID', secret)
    const createTime = existing?.createTime ?? now
    const data: TokenData = { accessor, secret, ...contentOf(state, request), local, createTime }
    if (existing === undefined || !sameData(withoutRevisions(existing), data)) putToken(draft, data, existing)
    return accessor
  })

export const removeDeclaredToken = (accessor: string): CatalogCommand<boolean> =>
  drafted((draft, state) => {
    const existing = state.tokens.get(accessor)
    if (existing !== undefined) removeToken(draft, existing)
    return existing !== undefined
  })

/**
 * Deletes those of the given tokens that are no longer valid, and returns how many.
 * @param now Unix milliseconds
 */
export const reapTokens = (tokens: readonly Token[], now: number): CatalogCommand<number> =>
  drafted((draft, state) => {
    const current = tokens.flatMap(({ accessor }) => state.tokens.get(accessor) ?? [])
    const invalid = current.filter(token => !isLive(state, token, now))
    for (const token of invalid) removeToken(draft, token)
    return invalid.length
  })

/**
 * Returns the valid token with this accessor ID.
 * @throws MusterError ACL_NOT_FOUND (403) if there is none, or ACL_INVALID (500) if the ID is malformed
 */
export function liveToken(state: Pick<CatalogReads, 'tokens' | 'authMethods'>, accessor: string, now: number): Token {
  const found = findLiveToken(state, accessor, now)
  if (found === undefined) throw aclNotFound()
  return found
}

/** Like {@link liveToken}, but returns undefined if there is none. */
export function findLiveToken(
  state: Pick<CatalogReads, 'tokens' | 'authMethods'>,
  accessor: string,
  now: number,
): Token | undefined {
  const problem = uuidError(accessor)
  if (problem !== undefined) throw invalidAcl(`failed acl token lookup: ${problem}`)
  const found = state.tokens.get(accessor)
  return found !== undefined && isLive(state, found, now) ? found : undefined
}

/** Whether a token has legacy rules, or a legacy type and no policies, roles or identities. */
export const isLegacy = ({ type, rules, policies, roles, serviceIdentities, nodeIdentities }: TokenData): boolean =>
  rules !== ''
  || (type !== '' && policies.length + roles.length + serviceIdentities.length + nodeIdentities.length === 0)

/**
 * Validates and resolves a token's grants and description.
 * @throws MusterError ACL_INVALID with Consul's message
 */
function contentOf(
  state: CatalogReads,
  request: TokenRequest,
  existing?: Token,
): Pick<TokenData, 'description' | 'roles' | 'type' | 'rules' | keyof Grants> {
  const policies = resolveLinks('policy', request.policies, state.policies)
  const roles = resolveLinks('role', request.roles, state.roles)
  const isBound = request.binding !== undefined || existing?.boundNode !== undefined
  const identities = resolveIdentities(request, 'token', request.local, isBound)
  if (request.rules !== '') throw invalidAcl('Rules cannot be specified for this token')
  assertDescription('Token', request.description)
  return { policies, roles, ...identities, description: request.description, type: '', rules: '' }
}

/**
 * Returns the fields that bind a token which is not bound yet.
 * @throws MusterError ACL_INVALID if the token is bound to another node, or a name is invalid
 */
function newBinding({ binding }: TokenRequest, existing?: Token): Pick<TokenData, 'boundNode' | 'boundDatacenter'> {
  if (binding === undefined) return {}
  const { node, datacenter } = binding
  if (existing?.boundNode !== undefined) {
    if (sameName(existing.boundNode, node) && sameName(existing.boundDatacenter ?? datacenter, datacenter)) return {}
    throw invalidAcl(`Cannot change BoundNode or BoundDatacenter of ${existing.accessor}: create another token`)
  }
  const problem = nodeNameError(node)
  if (problem !== undefined) throw invalidAcl(`Invalid BoundNode: ${problem}`)
  if (!/^[\w-]{1,255}$/.test(datacenter))
    throw invalidAcl('Invalid BoundDatacenter: only letters, digits, - and _ are allowed')
  return { boundNode: node, boundDatacenter: datacenter }
}

/** @throws MusterError ACL_INVALID with Consul's message if the request changes an immutable field */
function assertImmutableFields(existing: Token, request: TokenRequest): void {
  const { accessor, secret, local, authMethod, expirationTtl = 0, expirationTime } = request
  if (secret !== '' && secret !== existing.secret) throw invalidAcl('Changing a tokens SecretID is not permitted')
  if (local !== existing.local) throw invalidAcl(`cannot toggle local mode of ${accessor}`)
  if (authMethod !== '' && authMethod !== existing.login?.method)
    throw invalidAcl(`Cannot change AuthMethod of ${accessor}`)
  if (expirationTtl !== 0 || (expirationTime !== undefined && expirationTime !== existing.expirationTime))
    throw invalidAcl(`Cannot change expiration time of ${accessor}`)
}
