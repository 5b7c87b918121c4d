import { reservedPrefix } from '../../../model/acl/access.js'
import { isUuid } from '../../../lib/text/uuid.js'
import { encodeToken } from '../../../catalog/acl/acl-codec.js'
import { invalidAcl } from '../../../catalog/acl/names.js'
import type { Token, TokenData } from '../../../catalog/acl/types.js'
import type { CatalogReads } from '../../../catalog/api.js'
import { noValue } from '../../../catalog/fields.js'
import { aclClaimKey, aclTokenKey } from '../../../catalog/keys.js'
import type { KeyDraft } from '../../../catalog/commands/kv/key-draft.js'

export interface TokenIds {
  readonly accessor: string
  readonly secret: string
}

/** Writes a token and claims its new IDs, which no other token may have. */
export function putToken(draft: KeyDraft, data: TokenData, existing?: Token): void {
  draft.replace(aclTokenKey(data.accessor), existing?.modified, encodeToken(data))
  if (existing?.secret === data.secret) return
  const oldClaims = existing === undefined ? [] : claimsOf(existing)
  const newClaims = claimsOf(data)
  for (const key of oldClaims) if (!newClaims.includes(key)) draft.delete(key)
  for (const key of newClaims) {
    if (oldClaims.includes(key)) continue
    draft.replace(key, undefined, noValue)
  }
}

/** Deletes a token, provided it is unmodified, and releases its IDs. */
export function removeToken(draft: KeyDraft, token: Token): void {
  draft.remove(aclTokenKey(token.accessor), token.modified)
  for (const key of claimsOf(token)) draft.delete(key)
}

/** @throws MusterError ACL_INVALID with Consul's message if a requested ID is invalid, in use or reserved */
export function assertFreeId(state: CatalogReads, field: 'AccessorID' | 'SecretID', id: string): void {
  if (!isUuid(id)) throw invalidAcl(`Invalid Token: ${field} is not a valid UUID`)
  if (state.tokens.get(id) !== undefined || state.tokens.withSecret(id) !== undefined)
    throw invalidAcl(`Invalid Token: ${field} is already in use`)
  if (id.startsWith(reservedPrefix))
    throw invalidAcl(`Invalid Token: UUIDs with the prefix ${JSON.stringify(reservedPrefix)} are reserved`)
}

const claimsOf = ({ accessor, secret }: TokenIds): readonly string[] => [
  aclClaimKey(accessor.toLowerCase()),
  aclClaimKey(secret),
]
