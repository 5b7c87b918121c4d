import type { StoreChange } from '../../store/index.js'
import { Index } from '../bucket.js'
import { queryKey } from '../keys.js'
import { parentDomains } from '../parent-domains.js'
import { decodeQuery } from '../queries/query-codec.js'
import { isTemplate, type PreparedQuery } from '../queries/types.js'
import type { Topic, Topics, TopicFamily, TouchedTopics } from '../topics.js'
import { RowStore } from './row-store.js'
import type { Table } from './table.js'

export interface QueryReads {
  /** Sorted by ID. */
  all(): readonly PreparedQuery[]
  get(id: string): PreparedQuery | undefined
  /** Looks up a query or template by its exact name. */
  named(name: string): PreparedQuery | undefined
  /** Returns the template whose name is the longest prefix of `name`. The unnamed template matches everything. */
  templateFor(name: string): PreparedQuery | undefined
  /** Returns the queries whose name ends in a dot and this domain. */
  below(domain: string): readonly PreparedQuery[]
  /** Returns the queries bound to a session. */
  ofSession(session: string): readonly PreparedQuery[]
  readonly topics: {
    all(): Topic
    one(id: string): Topic
  }
}

/** Prepared queries, indexed by ID, name and session, and templates by prefix. */
export class QueryTable implements Table<QueryReads>, QueryReads {
  readonly prefix = 'query'
  readonly reads: QueryReads = this
  readonly topics: QueryReads['topics'] = {
    all: () => this.#registry.table('queries'),
    one: id => this.#registry.of(this.#byIdTopics, id.toLowerCase()),
  }
  /** Topics `query:<id>`. */
  readonly #byIdTopics: TopicFamily
  readonly #rows = new RowStore<PreparedQuery>(decodeQuery, query => query.id)
  readonly #byName = new Index<PreparedQuery>()
  readonly #byDomain = new Index<PreparedQuery>()
  readonly #bySession = new Index<PreparedQuery>()
  readonly #templates = new Index<PreparedQuery>()
  /** The distinct lengths of template prefixes, longest first. Only these need to be looked up. */
  #lengths: readonly number[] | undefined
  readonly #registry: Topics

  constructor(registry: Topics) {
    this.#registry = registry
    this.#byIdTopics = registry.family('query', id => this.get(id) !== undefined)
  }

  all(): readonly PreparedQuery[] {
    return this.#rows.all()
  }
  get(id: string): PreparedQuery | undefined {
    return this.#rows.get(queryKey(id))
  }
  named(name: string): PreparedQuery | undefined {
    return this.#byName.values(name.toLowerCase())[0]
  }
  below(domain: string): readonly PreparedQuery[] {
    return this.#byDomain.values(domain.toLowerCase())
  }
  ofSession(session: string): readonly PreparedQuery[] {
    return this.#bySession.values(session.toLowerCase())
  }

  templateFor(name: string): PreparedQuery | undefined {
    const lower = name.toLowerCase()
    this.#lengths ??= [...new Set([...this.#templates.names()].map(prefix => prefix.length))].sort((a, b) => b - a)
    for (const length of this.#lengths) {
      const found = length > lower.length ? undefined : this.#templates.values(lower.slice(0, length))[0]
      if (found !== undefined) return found
    }
    return undefined
  }

  apply(change: StoreChange, touched: TouchedTopics): void {
    this.#rows.apply(change, ({ before, after }) => {
      this.#lengths = undefined
      if (before !== undefined) {
        const { key, value } = before
        this.#byName.remove(value.name.toLowerCase(), key)
        for (const domain of parentDomains(value.name)) this.#byDomain.remove(domain, key)
        this.#bySession.remove(value.session.toLowerCase(), key)
        this.#templates.remove(value.name.toLowerCase(), key)
      }
      if (after !== undefined) {
        const { value } = after
        if (value.name !== '') this.#byName.put(value.name.toLowerCase(), after)
        for (const domain of parentDomains(value.name)) this.#byDomain.put(domain, after)
        if (value.session !== '') this.#bySession.put(value.session.toLowerCase(), after)
        if (isTemplate(value)) this.#templates.put(value.name.toLowerCase(), after)
      }
      touched.add(this.#registry.tables, 'queries')
      for (const row of [before, after])
        if (row !== undefined) touched.add(this.#byIdTopics, row.value.id.toLowerCase())
    })
  }
}
