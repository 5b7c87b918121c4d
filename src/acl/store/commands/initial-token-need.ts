import { hashOfSecret } from '../../../catalog/acl/restore-records.js'
import type { CatalogReads } from '../../../catalog/api.js'

/**
 * Whether the token of an `initial_management` value must be created. A value that another server has replaced with a
 * valid one gets no token, so that a server with an outdated file cannot undo a revocation.
 * @param self the server that has just changed to this value, if any
 */
export function lacksInitialToken(state: CatalogReads, secret: string, self?: string): boolean {
  if (state.tokens.withSecret(secret) !== undefined) return false
  const hash = hashOfSecret(secret)
  const successors = serverIds(state)
    .flatMap(id => (id === self ? [] : (state.initialTokens.get(id) ?? [])))
    .filter(({ earlier }) => earlier?.includes(hash) === true)
    .map(record => record.hash)
  return successors.length === 0 || !state.tokens.all().some(token => successors.includes(hashOfSecret(token.secret)))
}

/** A failed server counts, because it would create its token again as the leader. */
export const serverIds = ({ members }: CatalogReads): readonly string[] =>
  members
    .servers()
    .filter(({ state }) => state !== 'left')
    .map(({ info }) => info.id)
