import type { Replaced } from '../bucket.js'
import { queryKey } from '../keys.js'
import { parentDomains } from '../parent-domains.js'
import { decodeQuery } from '../queries/query-codec.js'
import { isTemplate, type PreparedQuery } from '../queries/types.js'
import type { Topics, TouchedTopics } from '../topics.js'
import { IdTable } from './id-table.js'
import { unlessEmpty } from './row-table.js'

/** Prepared queries, indexed by ID, name and session, and templates by prefix. */
export class QueryTable extends IdTable<PreparedQuery> {
  readonly #byName = this.index(({ name }) => unlessEmpty(name.toLowerCase()))
  readonly #byDomain = this.index(({ name }) => parentDomains(name))
  readonly #bySession = this.index(({ session }) => unlessEmpty(session.toLowerCase()))
  readonly #templates = this.index(query => (isTemplate(query) ? [query.name.toLowerCase()] : []))
  /** The distinct lengths of template prefixes, longest first. Only these need to be looked up. */
  #lengths: readonly number[] | undefined

  constructor(registry: Topics) {
    super(registry, { prefix: 'query', topic: 'queries', keyOf: queryKey, decode: decodeQuery, idOf: ({ id }) => id })
  }

  /** Looks up a query or template by its exact name. */
  named(name: string): PreparedQuery | undefined {
    return this.#byName.values(name.toLowerCase())[0]
  }
  /** Returns the queries whose name ends in a dot and this domain. */
  below(domain: string): readonly PreparedQuery[] {
    return this.#byDomain.values(domain.toLowerCase())
  }
  /** Returns the queries bound to a session. */
  ofSession(session: string): readonly PreparedQuery[] {
    return this.#bySession.values(session.toLowerCase())
  }

  /** Returns the template whose name is the longest prefix of `name`. The unnamed template matches everything. */
  templateFor(name: string): PreparedQuery | undefined {
    const lower = name.toLowerCase()
    this.#lengths ??= [...new Set([...this.#templates.names()].map(prefix => prefix.length))].sort((a, b) => b - a)
    for (const length of this.#lengths) {
      const found = length > lower.length ? undefined : this.#templates.values(lower.slice(0, length))[0]
      if (found !== undefined) return found
    }
    return undefined
  }

  protected override onReplaced(replaced: Replaced<PreparedQuery>, touched: TouchedTopics): void {
    super.onReplaced(replaced, touched)
    this.#lengths = undefined
  }
}
