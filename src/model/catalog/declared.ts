import { derivedUuid } from '../../lib/text/uuid.js'

/** The config keys under which servers declare the contents of the catalog. Each is reconciled on its own. */
export type DeclaredSection = 'acl.declared' | 'kv' | 'prepared_queries' | 'nodes' | 'external_nodes'

/** The types of declared objects other than ACL objects, and their sections. A `prefix` is a directory of keys. */
export const sectionOfType = {
  key: 'kv',
  prefix: 'kv',
  query: 'prepared_queries',
  node: 'nodes',
} as const satisfies Record<string, DeclaredSection>

export type DeclaredType = keyof typeof sectionOfType

export const typesOf = (section: DeclaredSection): readonly DeclaredType[] =>
  (Object.keys(sectionOfType) as DeclaredType[]).filter(type => sectionOfType[type] === section)

/** An object that outlasts its declaration retains its last origin under another type, which guards nothing. */
export type OriginType = DeclaredType | `orphaned-${DeclaredType}`

export const orphanType = (type: DeclaredType): OriginType => `orphaned-${type}`

/** The ID of an external node, by which the files recognize it even after its origin has been released. */
export const declaredNodeId = (name: string): string => derivedUuid(`declared node ${name.toLowerCase()}`)

/** A difference between the files and the catalog. */
export interface PlannedChange {
  readonly op: 'add' | 'change' | 'remove'
  /** Such as `key` or `policy`. */
  readonly kind: string
  readonly name: string
  readonly location: string
}

/** What a DNS name stands for. */
export interface LookupSubject {
  readonly type: 'service' | 'query' | 'node'
  readonly name: string
}
