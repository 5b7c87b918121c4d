import type { Caller, AclAuthorizer, NamedResource, ResultFilter } from '../model/acl/access.js'

/**
 * Filters the entries of a response by the caller's permissions. Only the resources that the endpoint or RPC declares
 * in `filtersBy` may be checked, since callers with the same permissions on those resources share cached responses.
 */
export class AclFilter {
  readonly #authorizer: AclAuthorizer | undefined
  readonly #filtersBy: ResultFilter
  #filtered = false

  /** @param authorizer undefined disables filtering */
  constructor(authorizer: AclAuthorizer | undefined, filtersBy: ResultFilter) {
    this.#authorizer = authorizer
    this.#filtersBy = filtersBy
  }

  static of({ authorizer, unrestricted }: Caller, filtersBy: ResultFilter): AclFilter {
    return unrestricted || filtersBy === 'nothing' ? unfiltered : new AclFilter(authorizer, filtersBy)
  }

  /** Cache key, equal for all callers who get the same results. */
  get key(): string {
    if (this.#authorizer === undefined || this.#filtersBy === 'nothing') return ''
    const named = this.#filtersBy.filter(one => one !== 'secrets')
    return `${this.#filtersBy.includes('secrets') && this.canReadSecrets ? 'secrets ' : ''}${this.#authorizer.view(...named)}`
  }

  /** Whether filtering is disabled, so entries need no checks. */
  get isDisabled(): boolean {
    return this.#authorizer === undefined
  }

  /** Whether secrets are visible, which requires `acl:write`. */
  get canReadSecrets(): boolean {
    return this.#authorizer?.allows('acl', 'write') ?? true
  }

  /** Whether any entry has been filtered out so far. */
  get hasFiltered(): boolean {
    return this.#filtered
  }

  /** Whether the caller can read a node that the request names. Does not mark the response as filtered. */
  canReadRequestedNode(name: string): boolean {
    return this.#authorizer?.allows('node', 'read', name) ?? true
  }

  /** Whether the caller can read an entry. If not, marks the response as filtered. */
  canRead(resource: NamedResource, name: string): boolean {
    if (this.#authorizer === undefined) return true
    if (!this.#filtersBy.includes(resource)) throw new Error(`the endpoint does not declare ${resource} in filtersBy`)
    const allowed = this.#authorizer.allows(resource, 'read', name)
    if (!allowed) this.#filtered = true
    return allowed
  }

  /** Whether the caller can read a service instance and its node. */
  canReadInstance(node: string, service: string): boolean {
    return this.canRead('node', node) && this.canRead('service', service)
  }

  /** Whether the caller can read a check's node and, for a service check, its service. */
  canReadCheck({ node, serviceName }: { readonly node: string; readonly serviceName: string }): boolean {
    return this.canRead('node', node) && (serviceName === '' || this.canRead('service', serviceName))
  }

  /** Returns the visible entries, or the same array if filtering is disabled. */
  of<Entry>(entries: readonly Entry[], isVisible: (entry: Entry) => boolean): readonly Entry[] {
    return this.#authorizer === undefined ? entries : entries.filter(isVisible)
  }
}

/** The filter for callers who can read everything. */
export const unfiltered = new AclFilter(undefined, 'nothing')
