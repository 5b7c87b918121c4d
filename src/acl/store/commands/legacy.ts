import { readRules } from '../../../policy/index.js'
import { errorMessage } from '../../../lib/errors.js'
import { sameData } from '../../../lib/data/plain-data.js'
import { invalidAcl, isRootName, permissionDenied } from '../../../catalog/acl/names.js'
import { unlessDeclared } from '../../../catalog/acl/origins.js'
import { anonymousSecret, managementPolicyId, type TokenData } from '../../../catalog/acl/types.js'
import type { CatalogCommand } from '../../../catalog/api.js'
import { withoutRevisions } from '../../../catalog/fields.js'
import { drafted } from '../../../catalog/commands/draft.js'
import { isLegacy } from './token.js'
import { putToken, removeToken } from './token-writes.js'

/** A token in the legacy ACL system. `id` is its secret. */
export interface LegacyTokenRequest {
  readonly id: string
  readonly name: string
  /** `client` or `management`; '' means `client`. */
  readonly type: string
  readonly rules: string
}

/**
 * Creates or replaces a legacy token and returns its ID. Rejects with ACL_INVALID and Consul's message.
 * @param accessor the accessor ID to use if the token is new
 * @param parse validates the rules
 */
export const putLegacyToken = (
  request: LegacyTokenRequest,
  accessor: string,
  now: number,
  parse = readRules,
): CatalogCommand<string> =>
  drafted((draft, state) => {
    const { id, name, rules } = request
    if (isRootName(id)) throw permissionDenied('Cannot modify root ACL')
    const type = request.type === '' ? 'client' : request.type
    if (type !== 'client' && type !== 'management') throw invalidAcl('Invalid ACL Type')
    const existing = state.tokens.withSecret(id)
    if (existing !== undefined && !isLegacy(existing))
      throw invalidAcl('Cannot use legacy endpoint to modify a non-legacy token')
    assertLegacyRules(rules, parse)
    const data: TokenData = {
      accessor: existing?.accessor ?? accessor,
      secret: id,
      description: name,
      policies: type === 'management' ? [managementPolicyId] : [],
      serviceIdentities: [],
      nodeIdentities: [],
      templatedPolicies: [],
      roles: [],
      local: false,
      createTime: existing?.createTime ?? now,
      type,
      rules: type === 'management' ? '' : rules,
    }
    if (existing === undefined || !sameData(withoutRevisions(existing), data)) putToken(draft, data, existing)
    return id
  })

/**
 * Deletes the token with this secret, if it exists. Rejects the anonymous token (403) and tokens declared in a config
 * file.
 */
export const destroyLegacyToken =
  (id: string): CatalogCommand<true> =>
  state =>
    unlessDeclared('token', state.tokens.withSecret(id)?.accessor ?? '', destroyToken(id))(state)

const destroyToken = (id: string): CatalogCommand<true> =>
  drafted((draft, state) => {
    if (id === anonymousSecret) throw permissionDenied('Cannot delete anonymous token')
    const existing = state.tokens.withSecret(id)
    if (existing !== undefined) removeToken(draft, existing)
    return true as const
  })

function assertLegacyRules(rules: string, parse: typeof readRules): void {
  try {
    parse(rules, 'legacy')
  } catch (error) {
    throw invalidAcl(`ACL rule compilation failed: ${errorMessage(error)}`)
  }
}
