import type { Access, NamedResource, WholeResource } from '../../model/acl/access.js'

export type Level = 'deny' | Access

/** A rule for a resource that has no names, such as `operator`. */
export interface WholeRule {
  readonly match: 'whole'
  readonly resource: WholeResource
  readonly level: Level
}

/** A rule for one name or for a prefix. */
export interface NamedRule {
  readonly match: 'exact' | 'prefix'
  readonly resource: NamedResource
  readonly name: string
  readonly level: Level
  /** The `intentions` level of a service rule, if set. */
  readonly intentions?: Level
}

export type Rule = WholeRule | NamedRule
