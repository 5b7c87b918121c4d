import { sameData } from '../../../lib/data/plain-data.js'
import { MusterError } from '../../../lib/errors.js'
import { hours } from '../../../lib/time/duration.js'
import { joinScopeError } from '../../../model/acl/join-scope.js'
import { encodeJoinToken, type JoinToken, type JoinTokenData } from '../../../catalog/acl/enrollment-codec.js'
import { declaredLocation, unlessDeclared } from '../../../catalog/acl/origins.js'
import type { CatalogCommand, CatalogReads } from '../../../catalog/api.js'
import { drafted } from '../../../catalog/commands/draft.js'
import type { KeyDraft } from '../../../catalog/commands/kv/key-draft.js'
import { withoutRevisions } from '../../../catalog/fields.js'
import { joinTokenKey } from '../../../catalog/keys.js'

export type JoinTokenRequest = Omit<JoinTokenData, 'used' | 'createTime'>

export const maxJoinTokens = 1000
/** An expired token is retained this long, so that a machine which still has it learns why it is rejected. */
const retention = hours(7 * 24)
/** Deletions that accompany one write. An external etcd allows 128 operations. */
const maxDeletions = 40

/** Why a join token enrolls no further machine. `key-rotated`: its string names an earlier encryption key. */
export type JoinTokenStatus = 'valid' | 'expired' | 'used-up' | 'key-rotated'

/** @param ca the public key of the servers' current CA */
export function joinTokenStatus(token: JoinTokenData, ca: string | undefined, now: number): JoinTokenStatus {
  if (now >= (token.expirationTime ?? Infinity)) return 'expired'
  if (token.uses > 0 && token.used >= token.uses) return 'used-up'
  return token.ca === ca ? 'valid' : 'key-rotated'
}

/**
 * Creates or replaces a join token, and returns its ID. It retains its count of uses while its secret stays the same.
 * Rejects with JOIN_TOKEN_INVALID or JOIN_TOKEN_LIMIT.
 */
export const putJoinToken = (request: JoinTokenRequest, now: number): CatalogCommand<string> =>
  drafted((draft, state) => {
    const error = joinScopeError(request)
    if (error !== undefined) throw new MusterError('JOIN_TOKEN_INVALID', error, { status: 400 })
    const existing = state.joinTokens.get(request.id)
    const twin = state.joinTokens.named(request.hash)
    if (twin !== undefined && twin !== existing)
      throw new MusterError('JOIN_TOKEN_INVALID', `the join token ${twin.id} has the same secret`, {
        status: 400,
        hint: 'make another with "muster join-token generate"',
      })
    if (existing === undefined) makeRoom(draft, state, now)
    const data = { ...request, used: twin?.used ?? 0, createTime: twin?.createTime ?? afterRemovals(state, now) }
    if (existing === undefined || !sameData(withoutRevisions(existing), data)) writeJoinToken(draft, data, existing)
    return request.id
  })

export function writeJoinToken(draft: KeyDraft, data: JoinTokenData, existing: JoinToken | undefined): void {
  draft.replace(joinTokenKey(data.id), existing?.modified, encodeJoinToken(data))
}

/** Deletes a join token and returns whether it existed. The machines that it has enrolled are not affected. */
export const removeJoinToken = (id: string): CatalogCommand<boolean> =>
  drafted((draft, state) => {
    const exists = state.joinTokens.get(id) !== undefined
    if (exists) draft.delete(joinTokenKey(id))
    return exists
  })

/** {@link removeJoinToken} for the API. Rejects one that a config file declares. */
export const revokeJoinToken = (id: string): CatalogCommand<boolean> =>
  unlessDeclared('join-token', id, removeJoinToken(id))

const afterRemovals = ({ enrollments }: CatalogReads, now: number): number =>
  enrollments.all().reduce((time, { removeTime = 0 }) => Math.max(time, removeTime + 1), now)

function makeRoom(draft: KeyDraft, state: CatalogReads, now: number): void {
  const all = state.joinTokens.all()
  const isFull = all.length >= maxJoinTokens
  const isObsolete = ({ id, expirationTime = Infinity, uses, used }: JoinToken): boolean =>
    declaredLocation(state, 'join-token', id) === undefined
    && (isFull ? now >= expirationTime || (uses > 0 && used >= uses) : now >= expirationTime + retention)
  const obsolete = all.filter(isObsolete).slice(0, maxDeletions)
  if (isFull && obsolete.length === 0)
    throw new MusterError('JOIN_TOKEN_LIMIT', `there are ${maxJoinTokens} valid join tokens already`, {
      status: 409,
      hint: 'delete some with "muster join-token revoke"',
    })
  for (const { id } of obsolete) draft.delete(joinTokenKey(id))
}
