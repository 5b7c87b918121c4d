// What follows from a change of a server's `initial_management` setting.
import { isManagementToken } from '../../../catalog/acl/management-token.js'
import { declaredLocation } from '../../../catalog/acl/origins.js'
import { encodeInitialToken, hashOfSecret } from '../../../catalog/acl/restore-records.js'
import type { Token } from '../../../catalog/acl/types.js'
import type { CatalogCommand, CatalogReads } from '../../../catalog/api.js'
import { drafted } from '../../../catalog/commands/draft.js'
import { aclTokenKey, initialTokenKey } from '../../../catalog/keys.js'
import type { ConsulVersion } from '../../../consul-version.js'
import { anonymousAccessor } from '../../../model/acl/access.js'
import { initialManagementToken } from './bootstrap.js'
import { lacksInitialToken, serverIds } from './initial-token-need.js'
import { putToken, removeToken } from './token-writes.js'

/** Replaced tokens stay on record after their deletion, since a restore can bring them back. This bounds the record. */
const maxReplaced = 20

const hashOfNoSecret = hashOfSecret('')

/** How to create the token of a new value. */
interface Replacement {
  readonly accessor: string
  readonly consul: ConsulVersion
  /** Unix milliseconds. */
  readonly now: number
}

/**
 * Records which management token a server's files name, so that a restore on any server retains that token. If the
 * setting had another value, this also creates the token of the new value, and records the previous token as replaced.
 * @param secret the setting, or ''
 * @param replacement absent if the setting must not create a token, as in a secondary datacenter
 */
export const publishInitialToken = (server: string, secret: string, replacement?: Replacement): CatalogCommand<true> =>
  drafted((draft, state) => {
    const hash = hashOfSecret(secret)
    const stored = state.initialTokens.get(server)
    if (stored?.hash === hash) return true as const
    const previous = stored?.removed ?? stored?.hash ?? hashOfNoSecret
    const replaced = new Set(stored?.replaced)
    const earlier = new Set(stored?.earlier)
    if (replacement !== undefined && secret !== '' && previous !== hashOfNoSecret && previous !== hash) {
      const { accessor, consul, now } = replacement
      // The leader creates only the token of its own setting, and this server may never become the leader.
      if (lacksInitialToken(state, secret, server))
        putToken(draft, initialManagementToken({ accessor, secret }, consul, now))
      const token = state.tokens.all().find(one => hashOfSecret(one.secret) === previous)
      if (token !== undefined && token.accessor !== anonymousAccessor) replaced.add(token.accessor)
      earlier.add(previous)
    }
    const record = {
      server,
      hash,
      ...(secret === '' && previous !== hashOfNoSecret && { removed: previous }),
      ...(replaced.size > 0 && { replaced: [...replaced].slice(-maxReplaced) }),
      ...(earlier.size > 0 && { earlier: [...earlier].slice(-maxReplaced) }),
    }
    draft.replace(initialTokenKey(server), stored?.modified, encodeInitialToken(record))
    return true as const
  })

/**
 * Returns the tokens of a server's earlier values that must be deleted now. There are none unless the current value
 * gives the operator all permissions for good. A token stays while a server may name it, or a file declares it.
 */
export function replacedTokens(state: CatalogReads, server: string, secret: string): readonly Token[] {
  const tokens = (state.initialTokens.get(server)?.replaced ?? []).flatMap(id => state.tokens.get(id) ?? [])
  const current = state.tokens.withSecret(secret)
  if (tokens.length === 0 || current === undefined || current.expirationTime !== undefined) return []
  if (!isManagementToken(current, id => state.roles.get(id))) return []
  const named = serverIds(state).map(id => state.initialTokens.get(id)?.hash)
  if (named.includes(undefined)) return []
  return tokens.filter(
    token =>
      token.accessor !== current.accessor
      && !named.includes(hashOfSecret(token.secret))
      && declaredLocation(state, 'token', token.accessor) === undefined,
  )
}

/** Deletes the {@link replacedTokens}, and returns their accessor IDs. */
export const deleteReplacedTokens = (server: string, secret: string): CatalogCommand<readonly string[]> =>
  drafted((draft, state) => {
    const tokens = replacedTokens(state, server, secret)
    const current = state.tokens.withSecret(secret)
    if (tokens.length === 0 || current === undefined) return []
    draft.requireUnchanged(aclTokenKey(current.accessor), current.modified)
    for (const id of serverIds(state))
      draft.requireUnchanged(initialTokenKey(id), state.initialTokens.get(id)?.modified)
    for (const token of tokens) removeToken(draft, token)
    return tokens.map(({ accessor }) => accessor)
  })
