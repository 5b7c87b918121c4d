import { deleteDeclaredQuery, hasOrigin, putDeclaredQuery, sameQuery, type Topic } from '../../catalog/index.js'
import { fileAndLine, type DeclaredObject, type QueryDefinition } from '../../config/index.js'
import { digestOf, hashOf } from '../digest.js'
import {
  objectsOf,
  sameItems,
  type Change,
  type DeclaredEntry,
  type DeclaredKind,
  type DeclaredLoad,
  type KindDeps,
} from '../kind.js'

/** `prepared_queries`. */
export class DeclaredQueries implements DeclaredKind {
  readonly section = 'prepared_queries'
  readonly noun = 'a prepared query'
  readonly resource = 'query'
  readonly #deps: KindDeps
  #entries: readonly DeclaredObject<QueryDefinition>[] = []
  #digest = ''

  constructor(deps: KindDeps) {
    this.#deps = deps
  }

  update(load: DeclaredLoad): void {
    const entries = objectsOf(load, 'query')
    if (sameItems(entries, this.#entries)) return
    this.#entries = entries
    this.#digest = digestOf(this.entries().map(({ hash }) => hash))
    this.#deps.onChange()
  }

  digest(): string {
    return this.#digest
  }

  entries(): readonly DeclaredEntry[] {
    return this.#entries.map(({ definition: { kind, name, query }, origin }) => ({
      kind,
      name,
      location: fileAndLine(origin),
      hash: hashOf(query),
    }))
  }

  difference(): readonly (readonly Change[])[] {
    const { catalog } = this.#deps
    const undeclared = new Set(catalog.origins.ids('query'))
    const writes = this.#entries.flatMap(({ definition: { kind, name, query }, origin }): Change | [] => {
      undeclared.delete(query.id)
      const existing = catalog.queries.get(query.id)
      const location = fileAndLine(origin)
      const op = existing === undefined ? 'create' : sameQuery(existing, query) ? 'record' : 'update'
      if (op === 'record' && hasOrigin(catalog, kind, query.id, { location })) return []
      return { op, kind, name, id: query.id, location, command: putDeclaredQuery(query, { location }) }
    })
    const deletions = [...undeclared].map((id): Change => ({
      op: 'delete',
      kind: 'query',
      id,
      name: catalog.queries.get(id)?.name ?? id,
      location: catalog.origins.locationOf('query', id) ?? '',
      command: deleteDeclaredQuery(id),
    }))
    return [[...writes, ...deletions]]
  }

  topics(): readonly Topic[] {
    const { origins, queries } = this.#deps.catalog
    return [origins.topics.all(), queries.topics.all()]
  }
}
