import { sameData } from '../../../lib/data/plain-data.js'
import { authMethodTypes, readAuthConfig } from '../../../policy/index.js'
import { encodeAuthMethod } from '../../../catalog/acl/acl-codec.js'
import { assertNamed, invalidAcl } from '../../../catalog/acl/names.js'
import { unlessDeclared } from '../../../catalog/acl/origins.js'
import type { AuthMethodData } from '../../../catalog/acl/types.js'
import type { CatalogReads, CatalogCommand } from '../../../catalog/api.js'
import { withoutRevisions } from '../../../catalog/fields.js'
import { aclBindingRuleKey, aclBindingRulesRange, aclMethodKey } from '../../../catalog/keys.js'
import { drafted } from '../../../catalog/commands/draft.js'
import { assertMaxTokenTtl } from './token-expiry.js'
import { removeToken } from './token-writes.js'

/** An auth method as submitted by a client. An empty `type` keeps the existing type. */
export interface AuthMethodRequest extends Omit<AuthMethodData, 'type' | 'tokenLocality' | 'instance'> {
  readonly type: string
  readonly tokenLocality: string
}

/**
 * Maximum tokens deleted in the same transaction as their auth method. The rest become invalid and are reaped shortly
 * afterward.
 */
const maxTokens = 30

/**
 * Validates an auth method request without network access. Before writing the method, the caller must check that the
 * servers in its `config` respond.
 * @throws MusterError ACL_INVALID with Consul's message
 */
export function readAuthMethod(
  state: Pick<CatalogReads, 'authMethods'>,
  request: AuthMethodRequest,
  maxTokenLifetime = Infinity,
): Omit<AuthMethodData, 'instance'> {
  assertNamed('Auth Method', request.name, request.description)
  const existing = state.authMethods.get(request.name)
  const requestedType = request.type === '' && existing !== undefined ? existing.type : request.type
  if (existing !== undefined && requestedType !== existing.type)
    throw invalidAcl('the Type field of an Auth Method is immutable')
  const type = authMethodTypes.find(known => known === requestedType)
  if (type === undefined) throw invalidAcl(`Invalid Auth Method: Type should be one of: [${authMethodTypes.join(' ')}]`)
  assertMaxTokenTtl(request.maxTokenTtl, maxTokenLifetime)
  const { tokenLocality } = request
  if (tokenLocality !== '' && tokenLocality !== 'local' && tokenLocality !== 'global')
    throw invalidAcl("Invalid Auth Method: TokenLocality should be one of 'local' or 'global'")
  readAuthConfig(type, request.config)
  return { ...request, type, tokenLocality }
}

/** {@link putAuthMethod} for the API. Also rejects a method declared in a config file. */
export const setAuthMethod = (request: AuthMethodRequest, instance: string): CatalogCommand<string> =>
  unlessDeclared('auth-method', request.name, putAuthMethod(request, instance))

/**
 * Creates or replaces an auth method and returns its name. Writes only if it differs. Validates with
 * {@link readAuthMethod}.
 * @param instance distinguishes a new method from deleted ones with the same name
 */
export const putAuthMethod = (request: AuthMethodRequest, instance: string): CatalogCommand<string> =>
  drafted((draft, state) => {
    const existing = state.authMethods.get(request.name)
    const data: AuthMethodData = {
      ...readAuthMethod(state, request),
      name: existing?.name ?? request.name,
      instance: existing?.instance ?? instance,
    }
    if (existing !== undefined && sameData(withoutRevisions(existing), data)) return data.name
    draft.replace(aclMethodKey(data.name), existing?.modified, encodeAuthMethod(data))
    return data.name
  })

/** {@link removeAuthMethod} for the API. Also rejects a method declared in a config file. */
export const deleteAuthMethod = (name: string): CatalogCommand<boolean> =>
  unlessDeclared('auth-method', name, removeAuthMethod(name))

/**
 * Deletes an auth method, if it exists, with its binding rules and tokens. Tokens beyond `maxTokens` become invalid and
 * are left for the reaper.
 */
export const removeAuthMethod = (name: string): CatalogCommand<boolean> =>
  drafted((draft, state) => {
    const existing = state.authMethods.get(name)
    if (existing === undefined) return false
    draft.remove(aclMethodKey(existing.name), existing.modified)
    // Fail if another server adds a binding rule at the same time: it would refer to a deleted method.
    draft.requireNoWrites(aclBindingRulesRange)
    for (const rule of state.bindingRules.all())
      if (rule.authMethod === existing.name) draft.delete(aclBindingRuleKey(rule.id))
    const tokens = state.tokens.all().filter(({ login }) => login?.instance === existing.instance)
    for (const token of tokens.slice(0, maxTokens)) removeToken(draft, token)
    return true
  })
