import type { CatalogReads, CatalogCommand } from '../../api.js'
import { noValue } from '../../fields.js'
import { queryKey, sessionGuardKey, sessionKey, assertId } from '../../keys.js'
import { encodeQuery, queryFields } from '../../queries/query-codec.js'
import { isUuid } from '../../../lib/text/uuid.js'
import { isTemplate, type PreparedQuery, type QueryData, type ServiceQuery } from '../../queries/types.js'
import type { OriginData } from '../../tables/origins.js'
import { assertNotDeclared, putOrigin } from '../declared/origin.js'
import { drafted, type CatalogDraft } from '../draft.js'
import { reservedNameKey, removeQuery } from './query-removal.js'
import { parseDuration } from '../../../lib/time/duration.js'
import { MusterError } from '../../../lib/errors.js'
import { goDurationError } from '../../../lib/time/go-duration.js'
import { metaError } from '../../../model/catalog/meta-limits.js'
import { compileTemplate } from '../../../model/queries/template.js'

const hiddenToken = '<hidden>'

/** Creates a prepared query error. Consul returns status 500 for all of these. */
const invalidQuery = (message: string): MusterError => new MusterError('QUERY_INVALID', message)

/**
 * Validates a query without consulting the catalog.
 * @throws MusterError QUERY_INVALID or CATALOG_NAME_TOO_LONG, with Consul's message
 */
function assertQuery(data: QueryData): void {
  const { name, session, token, template, service, ttl } = data
  if (name === '' && session === '' && !isTemplate(data)) throw invalid('Must be bound to a session')
  if (token === hiddenToken)
    throw invalid(`Bad Token '${token}', it looks like a query definition with a redacted token was submitted`)
  assertService(service)
  assertTtl(ttl)
  assertId('query name', name)
  if (isTemplate(data)) assertTemplate(data)
  else if (template.regexp !== '') throw invalidQuery('a Regexp needs Template.Type name_prefix_match')
}

function assertService({ service, failover, nodeMeta, serviceMeta }: ServiceQuery): void {
  if (service === '') throw invalid('Must provide a Service name to query')
  if (failover.nearestN < 0) throw invalid(`Bad NearestN '${failover.nearestN}', must be >= 0`)
  for (const [field, meta] of [
    ['NodeMeta', nodeMeta],
    ['ServiceMeta', serviceMeta],
  ] as const) {
    const problem = meta === null ? undefined : metaError(meta, true)
    if (problem !== undefined) throw invalid(`Invalid ${field} filters: ${problem.text}`)
  }
}

function assertTtl(ttl: string): void {
  if (ttl === '') return
  const problem = goDurationError(ttl)
  if (problem !== undefined) throw invalid(`Bad DNS TTL '${ttl}': ${problem}`)
  const length = parseDuration(ttl) ?? 0
  if (length < 0) throw invalid(`DNS TTL '${Math.round(length * 1e6)}', must be >=0`)
}

/** Validates a template by rendering it for the shortest name that it matches. */
function assertTemplate(data: QueryData): void {
  try {
    compileTemplate(data).fill(data.name)
  } catch (error) {
    if (!(error instanceof MusterError)) throw error
    throw new MusterError(error.code, `raft apply failed: failed compiling template: ${error.message}`, {
      status: error.status,
      ...(error.hint !== undefined && { hint: error.hint }),
    })
  }
}

const invalid = (message: string): MusterError => invalidQuery(`Invalid prepared query: ${message}`)

/** Creates a prepared query and returns its ID. Rejects with a QUERY_ code and Consul's message. */
export const createQuery = (data: QueryData): CatalogCommand<string> =>
  drafted((draft, state) => {
    assertQuery(data)
    draft.requireUnchanged(queryKey(data.id), undefined)
    putQuery(draft, state, data, undefined)
    return data.id
  })

/**
 * Replaces a prepared query. Writes only if it differs. Rejects like {@link createQuery}, and also if the query does
 * not exist.
 */
export const updateQuery = (data: QueryData): CatalogCommand<true> =>
  drafted((draft, state) => {
    const current = existing(state, data.id)
    assertNotDeclared(draft, 'query', current.id.toLowerCase(), current.name)
    assertQuery(data)
    draft.requireUnchanged(queryKey(current.id), current.modified)
    putQuery(draft, state, { ...data, id: current.id }, current)
    return true as const
  })

/** Deletes a prepared query. Rejects if it does not exist. */
export const deleteQuery = (id: string): CatalogCommand<true> =>
  drafted((draft, state) => {
    const current = existing(state, id)
    assertNotDeclared(draft, 'query', current.id.toLowerCase(), current.name)
    removeQuery(draft, current)
    return true as const
  })

/**
 * Writes a declared query. Returns whether the query itself changed. Rejects with QUERY_NAME_TAKEN if another query has
 * the name: clients may know that one by its ID.
 */
export const putDeclaredQuery = (data: QueryData, origin: OriginData): CatalogCommand<boolean> =>
  drafted((draft, state) => {
    const current = state.queries.get(data.id)
    const holder = holderOfName(state, data)
    if (holder !== undefined && holder.id !== data.id)
      throw new MusterError('QUERY_NAME_TAKEN', 'a query with this name was created through the API', {
        hint: 'delete the existing query, or rename the query in the file',
      })
    assertQuery(data)
    draft.requireUnchanged(queryKey(data.id), current?.modified)
    putOrigin(draft, 'query', data.id, origin)
    putQuery(draft, state, data, current)
    return current === undefined || !sameQuery(current, data)
  })

/** Deletes a query if config files own it. Returns whether it did. */
export const deleteDeclaredQuery = (id: string): CatalogCommand<boolean> =>
  drafted((draft, state) => {
    const current = state.origins.get('query', id) && state.queries.get(id)
    putOrigin(draft, 'query', id, undefined)
    if (current !== undefined) removeQuery(draft, current)
    return current !== undefined
  })

const holderOfName = ({ queries }: CatalogReads, data: QueryData): PreparedQuery | undefined =>
  data.name !== '' ? queries.named(data.name) : isTemplate(data) ? queries.templateFor('') : undefined

function existing(state: CatalogReads, id: string): PreparedQuery {
  const found = state.queries.get(id)
  if (found === undefined) throw invalidQuery(`Cannot modify non-existent prepared query: '${id}'`)
  return found
}

function putQuery(
  draft: CatalogDraft,
  state: CatalogReads,
  data: QueryData,
  existing: PreparedQuery | undefined,
): void {
  if (existing !== undefined && sameQuery(existing, data)) return
  claimName(draft, state, data, existing)
  if (data.session !== '') bind(draft, data)
  draft.put(queryKey(data.id), encodeQuery(data))
}

/** Names must be unique and must not equal another query's ID, since lookups accept both. */
function claimName(
  draft: CatalogDraft,
  state: CatalogReads,
  data: QueryData,
  existing: PreparedQuery | undefined,
): void {
  const newNameKey = reservedNameKey(data)
  const oldNameKey = existing === undefined ? undefined : reservedNameKey(existing)
  const holder = holderOfName(state, data)
  if (holder !== undefined && holder.id !== existing?.id) {
    throw invalidQuery(
      data.name === ''
        ? 'raft apply failed: a query template with an empty name already exists'
        : `raft apply failed: name '${data.name}' aliases an existing query name`,
    )
  }
  if (isUuid(data.name)) {
    if (state.queries.get(data.name) !== undefined)
      throw invalidQuery(`raft apply failed: name '${data.name}' aliases an existing query ID`)
    draft.requireUnchanged(queryKey(data.name), undefined)
  }
  if (newNameKey === oldNameKey) return
  if (newNameKey !== undefined) {
    draft.replace(newNameKey, undefined, Buffer.from(data.id))
  }
  if (oldNameKey !== undefined) draft.delete(oldNameKey)
}

/** Requires that the session exists at commit, and writes its guard so that a concurrent invalidation conflicts. */
function bind(draft: CatalogDraft, { id: queryId, session: id }: QueryData): void {
  const session = draft.state.sessions.get(id)
  if (session === undefined) throw invalidQuery(`raft apply failed: invalid session ${JSON.stringify(id)}`)
  draft.requireUnchanged(sessionKey(session.id), session.modified)
  draft.put(sessionGuardKey(session.id, queryId), noValue)
}

export const sameQuery = (a: QueryData, b: QueryData): boolean => queryFields.equal(a, b)
