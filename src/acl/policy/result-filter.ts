import type { Caller, Decisions, NamedResource, Shows } from '../model/access.js'

/**
 * Filters the entries of a response by the caller's permissions. Only the resources that the endpoint or RPC declares
 * in `filtersBy` may be checked, since callers with the same permissions on those resources share cached responses.
 */
export class ResultFilter {
  readonly #authorizer: Decisions | undefined
  readonly #shows: Shows
  #filtered = false

  /** @param authorizer undefined disables filtering */
  constructor(authorizer: Decisions | undefined, shows: Shows) {
    this.#authorizer = authorizer
    this.#shows = shows
  }

  static of({ authorizer, unrestricted }: Caller, shows: Shows): ResultFilter {
    return unrestricted || shows === 'nothing secret' ? unfiltered : new ResultFilter(authorizer, shows)
  }

  /** Cache key, equal for all callers who get the same results. */
  get key(): string {
    if (this.#authorizer === undefined || this.#shows === 'nothing secret') return ''
    const named = this.#shows.filter(one => one !== 'secrets')
    return `${this.#shows.includes('secrets') && this.seesSecrets ? 'secrets ' : ''}${this.#authorizer.view(...named)}`
  }

  /** Whether filtering is disabled, so entries need no checks. */
  get isWhole(): boolean {
    return this.#authorizer === undefined
  }

  /** Whether secrets are visible, which requires `acl:write`. */
  get seesSecrets(): boolean {
    return this.#authorizer?.allows('acl', 'write') ?? true
  }

  /** Whether any entry has been filtered out so far. */
  get leftOut(): boolean {
    return this.#filtered
  }

  /** Whether the caller can read a node that the request names. Does not mark the response as filtered. */
  knowsNode(name: string): boolean {
    return this.#authorizer?.allows('node', 'read', name) ?? true
  }

  /** Whether the caller can read an entry. If not, marks the response as filtered. */
  sees(resource: NamedResource, name: string): boolean {
    if (this.#authorizer === undefined) return true
    if (!this.#shows.includes(resource)) throw new Error(`the endpoint does not declare ${resource} in "shows"`)
    const seen = this.#authorizer.allows(resource, 'read', name)
    if (!seen) this.#filtered = true
    return seen
  }

  /** Whether the caller can read a service instance and its node. */
  canReadInstance(node: string, service: string): boolean {
    return this.sees('node', node) && this.sees('service', service)
  }

  /** Whether the caller can read a check's node and, for a service check, its service. */
  canReadCheck({ node, serviceName }: { readonly node: string; readonly serviceName: string }): boolean {
    return this.sees('node', node) && (serviceName === '' || this.sees('service', serviceName))
  }

  /** Returns the visible entries, or the same array if filtering is disabled. */
  of<Entry>(entries: readonly Entry[], isSeen: (entry: Entry) => boolean): readonly Entry[] {
    return this.#authorizer === undefined ? entries : entries.filter(isSeen)
  }
}

/** The filter for callers who can read everything. */
export const unfiltered = new ResultFilter(undefined, 'nothing secret')
