type StringMap = Readonly<Record<string, string>>

/**
 * The selection criteria of a prepared query. In a template, any string may contain `${...}`. Omitted lists and maps
 * are null, which is returned as is and filters nothing.
 */
export interface ServiceQuery {
  readonly service: string
  /** Datacenters to try if there are no local results: the nearest N, then the named ones. */
  readonly failover: {
    readonly nearestN: number
    readonly datacenters: readonly string[] | null
    /** The client wrote the datacenters as `Targets`, and reads them back in that form. */
    readonly asTargets?: true
  }
  /** Also exclude instances with a warning. */
  readonly onlyPassing: boolean
  readonly ignoreCheckIds: readonly string[] | null
  /**
   * Sort by distance from this node. `_agent` is the queried agent, `_ip` the client's node, and '' disables sorting.
   */
  readonly near: string
  /** Required tags. A `!` prefix excludes the tag instead. */
  readonly tags: readonly string[] | null
  readonly nodeMeta: StringMap | null
  readonly serviceMeta: StringMap | null
  /** Select only service mesh instances. There are none in muster. */
  readonly connect: boolean
}

/** Lets a query match other names than its own. `type` is '' for a plain query. */
export interface QueryTemplate {
  readonly type: string
  /** RE2 expression matched against the requested name, for `${match(N)}`. '' means none. */
  readonly regexp: string
  readonly removeEmptyTags: boolean
}

/** `session` is '' if the query is not bound to one. `ttl` is a Go duration, or '' for the service TTL. */
export interface QueryData {
  readonly id: string
  readonly name: string
  readonly session: string
  readonly token: string
  readonly template: QueryTemplate
  readonly service: ServiceQuery
  readonly ttl: string
}

export const isTemplate = (query: Pick<QueryData, 'template'>): boolean => query.template.type !== ''
