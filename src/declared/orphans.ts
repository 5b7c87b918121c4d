import { exactNode, setOrigin, type CatalogReads } from '../catalog/index.js'
import { orphanType, typesOf, type DeclaredType } from '../model/catalog/declared.js'
import type { Change, DeclaredKind, Failure } from './kind.js'

export interface Orphans {
  readonly failures: readonly Failure[]
  /** Remove the marks of objects that have been declared again, changed or deleted. */
  readonly cleanups: readonly Change[]
}

export const noOrphans: Orphans = { failures: [], cleanups: [] }

function objectOf(catalog: CatalogReads, type: DeclaredType, id: string) {
  if (type === 'query') return catalog.queries.get(id)
  const object = type === 'node' ? exactNode(catalog, id) : catalog.kv.get(id)
  return object && { name: 'node' in object ? object.node : id, modified: object.modified }
}

/** Finds the objects of a kind that have outlasted their declarations, and that nobody has touched since. */
export function orphansOf(kind: DeclaredKind, catalog: CatalogReads): Orphans {
  const { origins } = catalog
  const marks = typesOf(kind.section).flatMap(type => Array.from(origins.ids(orphanType(type)), id => ({ type, id })))
  if (marks.length === 0) return noOrphans
  // Such an object has no origin if it is a key with `initial`, or until the other servers have its file too.
  const declared = new Set(kind.entries().map(({ name }) => name))
  const failures: Failure[] = []
  const cleanups: Change[] = []
  for (const { type, id } of marks) {
    const object = objectOf(catalog, type, id)
    const markedAt = origins.get(orphanType(type), id)?.modified ?? 0
    if (object === undefined || object.modified > markedAt || origins.get(type, id) !== undefined) {
      const command = setOrigin(orphanType(type), id, undefined)
      cleanups.push({ op: 'record', kind: type, name: id, location: '', command })
    } else if (!declared.has(id))
      failures.push({
        code: 'declared-orphaned',
        kind: type,
        name: object.name,
        location: kind.section,
        cause: `it was declared at ${origins.locationOf(orphanType(type), id) ?? ''}, and is still in force although no server declares it`,
        remedy: 'declare it again, for example by restoring the file or its -config-dir, or delete it through the API',
      })
  }
  return { failures, cleanups }
}
