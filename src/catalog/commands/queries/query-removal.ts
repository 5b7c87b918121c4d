import { queryKey, queryNameKey } from '../../keys.js'
import { isTemplate, type PreparedQuery, type QueryData } from '../../queries/types.js'
import type { KeyDraft } from '../kv/key-draft.js'

/** Returns the key that reserves a query's name, or undefined if it has none. */
export const reservedNameKey = (query: Pick<QueryData, 'name' | 'template'>): string | undefined =>
  query.name !== '' || isTemplate(query) ? queryNameKey(query.name) : undefined

/** Deletes a prepared query, provided it is unmodified, and releases its name. */
export function removeQuery(draft: KeyDraft, query: PreparedQuery): void {
  draft.remove(queryKey(query.id), query.modified)
  const nameKey = reservedNameKey(query)
  if (nameKey !== undefined) draft.delete(nameKey)
}

/** Deletes the prepared queries bound to a session. The session's guard detects a query that is bound concurrently. */
export function removeSessionQueries(draft: KeyDraft, session: { readonly id: string }): void {
  for (const query of draft.state.queries.ofSession(session.id)) removeQuery(draft, query)
}
