import type { Caller, Decisions, NamedResource, Shows } from '../common/access.js'

/**
 * What a caller sees of an answer's entries. It is asked only about what the endpoint or call says that it shows, since
 * kept answers are shared by those who see the same of that.
 */
export class Sight {
  readonly #authorizer: Decisions | undefined
  readonly #shows: Shows
  #leftOut = false

  /** @param authorizer undefined: everything is seen */
  constructor(authorizer: Decisions | undefined, shows: Shows) {
    this.#authorizer = authorizer
    this.#shows = shows
  }

  /** What a caller sees of an answer. */
  static of({ authorizer, unrestricted }: Caller, shows: Shows): Sight {
    return unrestricted || shows === 'nothing secret' ? wholeSight : new Sight(authorizer, shows)
  }

  /** The same for all who see the same. */
  get key(): string {
    if (this.#authorizer === undefined || this.#shows === 'nothing secret') return ''
    const named = this.#shows.filter(one => one !== 'secrets')
    return `${this.#shows.includes('secrets') && this.seesSecrets ? 'secrets ' : ''}${this.#authorizer.view(...named)}`
  }

  /** Whether everything is seen: then entries need not be looked at. */
  get isWhole(): boolean {
    return this.#authorizer === undefined
  }

  /** Whether secrets are shown: to those who may change access rules. */
  get seesSecrets(): boolean {
    return this.#authorizer?.allows('acl', 'write') ?? true
  }

  /** Whether anything was left out so far. */
  get leftOut(): boolean {
    return this.#leftOut
  }

  /** Whether a node that a request names may be known of. Nothing is left out where it may not. */
  knowsNode(name: string): boolean {
    return this.#authorizer?.allows('node', 'read', name) ?? true
  }

  /** Whether an entry may be seen; one that may not is taken to be left out. */
  sees(resource: NamedResource, name: string): boolean {
    if (this.#authorizer === undefined) return true
    if (!this.#shows.includes(resource)) throw new Error(`the endpoint does not declare ${resource} in "shows"`)
    const seen = this.#authorizer.allows(resource, 'read', name)
    if (!seen) this.#leftOut = true
    return seen
  }

  /** Whether an instance of a service on a node may be seen. */
  seesInstance(node: string, service: string): boolean {
    return this.sees('node', node) && this.sees('service', service)
  }

  /** Whether a check may be seen: of its service, or of the node alone. */
  seesCheck({ node, serviceName }: { readonly node: string; readonly serviceName: string }): boolean {
    return this.sees('node', node) && (serviceName === '' || this.sees('service', serviceName))
  }

  /** Entries that may be seen; the very list where that is all of them. */
  of<Entry>(entries: readonly Entry[], isSeen: (entry: Entry) => boolean): readonly Entry[] {
    return this.#authorizer === undefined ? entries : entries.filter(isSeen)
  }
}

/** Of those who see everything. */
export const wholeSight = new Sight(undefined, 'nothing secret')
