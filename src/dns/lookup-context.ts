import type { CatalogReads, Instance, Node, QueryClient, ResolvedQuery, Topic, ViewKind } from '../catalog/index.js'
import { isOutOfService, type ServeCritical } from '../model/catalog/serve-critical.js'
import { isLocalDatacenter, type Profile } from './profile.js'
import type { AnswerSet, CriticalInstances, DnsRecord } from './records/records.js'
import { serialOf } from './records/serial.js'

/**
 * Resolves a prepared query by name (exact, then templates) or ID; undefined if none matches. Returns a promise if
 * another agent must be queried. If none responds, an earlier result of at most `maxAge` ms may be returned.
 */
export interface PreparedQueries {
  resolve(
    nameOrId: string,
    client: QueryClient,
    maxAge: number,
  ): ResolvedQuery | undefined | Promise<ResolvedQuery | undefined>
}

/**
 * Permissions of the DNS token; unreadable entries are treated as absent. `epoch` changes whenever a previous decision
 * may have changed.
 */
export interface DnsAccess {
  readonly epoch: number
  /** Whether the token is known to be deleted or expired. */
  readonly isTokenInvalid?: boolean
  /** Whether no server could resolve the token, so that `acl.down_policy` decides. */
  readonly isTokenUnresolved?: boolean
  node(name: string): boolean
  service(name: string): boolean
}

/** Partial catalogs, whose entries must be fetched before they can be used in answers. */
export interface DnsViews {
  /** Whether a datacenter's catalog ('' for the local one) holds only the entries that were queried. */
  partial(datacenter: string): boolean
  /**
   * Returns true if the datacenter's catalog ('' for the local one) has the entry. Otherwise fetches it and resolves
   * with whether it arrived in time.
   */
  ready(datacenter: string, kind: ViewKind, name: string): true | Promise<boolean>
  /** Milliseconds since the entries of a datacenter were last known to be current. */
  age(datacenter: string): number
  /** Resolves to true once they have all changes from before the call, or to false if no leader confirms that. */
  barrier(datacenter: string): Promise<boolean>
}

/** A client agent's own entries, which it answers with when it has no usable view of a name. */
export interface FallbackEntries {
  /** Whether no server is known to respond, so that waiting for a view is pointless. */
  readonly isCutOff: boolean
  instances(service: string): readonly Instance[]
  node(name: string): Node | undefined
  /** Whether an instance of the local datacenter is the agent's own. */
  isOwn(instance: Instance): boolean
  /** Gives the agent's own instances their local state if the cached one may be outdated. */
  corrected(instances: readonly Instance[]): readonly Instance[]
}

export interface DnsSources {
  readonly catalog: CatalogReads
  /** Returns the view of another datacenter by lowercase name; undefined if it is unknown. */
  readonly remote?: (datacenter: string) => CatalogReads | undefined
  /** If absent, everything is visible. */
  readonly access?: DnsAccess
  /** Resolves `<name>.query`. If absent, no prepared queries exist. */
  readonly queries?: PreparedQueries
  /** For partial catalogs: a client agent's, and those of other datacenters. Absent if all are complete. */
  readonly views?: DnsViews
  readonly fallback?: FallbackEntries
}

/** Data fetched for a question, keyed by {@link externalKey} or query name. Empty on the first attempt. */
export interface FetchedData {
  readonly names: ReadonlyMap<string, readonly DnsRecord[]>
  readonly queries: ReadonlyMap<string, ResolvedQuery | undefined>
  /** Whether each requested view could be fetched. */
  readonly views: ReadonlyMap<string, boolean>
  readonly failed: boolean
}

/** The fetch of a view that is missing or too old. `done` is undefined if it has failed. */
interface ViewFetch {
  readonly key: string
  readonly done: Promise<boolean> | undefined
}

/** A name outside the zone that a recursor must resolve. */
export interface ExternalName {
  readonly name: string
  readonly type: 'A' | 'AAAA'
}

export const externalKey = ({ name, type }: ExternalName): string => `${type} ${name.toLowerCase()}`

/** Resolves a host name inside the zone; returns undefined for a name outside it. */
type ZoneResolver = (context: DnsLookupContext, name: string, type: number, depth: number) => AnswerSet | undefined

/** Maximum cache lifetime in ms of an answer built from views, so that views in use are accessed and not evicted. */
const viewAnswerMaxAgeMs = 30_000

/**
 * Maximum recursor queries per question; a name needs two if both families are wanted. Any further host names are
 * returned as bare targets.
 */
const maxExternalQuestions = 32

/**
 * Reads the catalog for one question and records the answer's dependencies: its topics, its cache lifetime, and data
 * that must first be fetched from other agents. Reads only from memory; the caller fetches the missing data and
 * retries.
 */
export class DnsLookupContext {
  readonly #sources: DnsSources
  readonly profile: Profile
  readonly now: number
  readonly random: () => number
  /** The most records that the response can hold. */
  readonly maxAnswers: number
  readonly #client: QueryClient
  readonly #fetched: FetchedData
  readonly resolveInZone: ZoneResolver

  readonly topics = new Set<Topic>()
  /** How long the answer may be cached, in milliseconds. */
  maxAge = Number.POSITIVE_INFINITY
  isDated = false
  perClient = false
  critical: CriticalInstances | undefined
  /** Set if a datacenter's state is unavailable. */
  unavailable = false
  #usesFallback = false
  readonly pendingNames = new Map<string, ExternalName>()
  readonly pendingQueries = new Map<string, Promise<ResolvedQuery | undefined>>()
  readonly pendingViews = new Map<string, Promise<boolean>>()
  readonly #records = new Map<string, DnsRecord>()

  constructor(
    sources: DnsSources,
    profile: Profile,
    now: number,
    random: () => number,
    { maxAnswers, ...client }: QueryClient & { readonly maxAnswers: number },
    fetched: FetchedData,
    resolveInZone: ZoneResolver,
  ) {
    this.#sources = sources
    this.profile = profile
    this.now = now
    this.random = random
    this.maxAnswers = maxAnswers
    this.#client = client
    this.#fetched = fetched
    this.resolveInZone = resolveInZone
  }

  /** Whether ACLs may hide entries. */
  get isFiltered(): boolean {
    return this.#sources.access !== undefined
  }

  /** Whether entries may be missing because of an outage, so that a name without any may still exist. */
  get isIncomplete(): boolean {
    return this.#usesFallback || this.#sources.access?.isTokenUnresolved === true
  }

  /** When critical instances are returned. An agent that knows only its own cannot tell how many are healthy. */
  serveCritical(service: string): ServeCritical {
    return !this.#usesFallback && this.profile.serveCritical(service)
  }

  isLocal(datacenter: string): boolean {
    return isLocalDatacenter(this.profile, datacenter)
  }

  isKnown(datacenter: string): boolean {
    return this.#catalog(datacenter) !== undefined
  }

  /** Whether a datacenter, '' for the local one, is known, also to an agent that has no view of it yet. */
  hasDatacenter(datacenter: string): boolean {
    return this.isLocal(datacenter) || (this.#isAvailable(datacenter, 'service', 'consul') && this.isKnown(datacenter))
  }

  /** Whether the name of a visible node ends in this domain, as `web1.example.com` does in `com`. */
  hasNodeBelow(datacenter: string, domain: string): boolean {
    if (!this.#isAvailable(datacenter, 'node', domain)) return false
    const { access } = this.#sources
    const nodes = this.#catalog(datacenter)?.nodes.below(domain) ?? []
    return nodes.some(({ node }) => access?.node(node) !== false)
  }

  /** The instances of a service, healthy or not; undefined when the datacenter is not known. */
  instances(datacenter: string, service: string): readonly Instance[] | undefined {
    // The list of datacenters may have to be fetched first.
    const fetching = this.#fetching(datacenter, 'service', service)
    if (fetching !== undefined) {
      const fallback = this.#fallback(datacenter, fetching)?.instances(service) ?? []
      return this.#substitute(fetching, fallback.length > 0) ? this.#readable(fallback) : []
    }
    const catalog = this.#catalog(datacenter)
    if (catalog === undefined) return undefined
    const found = catalog.health.instances(service)
    // For an unknown name, depend on the table's topic: a topic for each made-up name would cost memory.
    this.topics.add(found.length === 0 ? catalog.services.topics.names() : catalog.health.topics.instances(service))
    const { fallback } = this.#sources
    if (fallback === undefined || !this.isLocal(datacenter) || !found.some(one => fallback.isOwn(one)))
      return this.#readable(found)
    // No topic covers the local state, or the start of an outage.
    this.limitMaxAge(1000)
    return this.#readable(fallback.corrected(found))
  }

  #readable(found: readonly Instance[]): readonly Instance[] {
    const { access } = this.#sources
    if (access === undefined) return found
    // Instances share their service name, apart from letter case.
    const services = new Map<string, boolean>()
    return found.filter(({ node, service: { name } }) => {
      if (!services.has(name)) services.set(name, access.service(name))
      return access.node(node.node) && services.get(name) === true
    })
  }

  node(datacenter: string, nameOrId: string): Node | undefined {
    const fetching = this.#fetching(datacenter, 'node', nameOrId)
    if (fetching !== undefined) {
      const fallback = this.#fallback(datacenter, fetching)?.node(nameOrId)
      const isUsable = fallback !== undefined && this.#sources.access?.node(fallback.node) !== false
      return this.#substitute(fetching, isUsable) ? fallback : undefined
    }
    const catalog = this.#catalog(datacenter)
    if (catalog === undefined) return undefined
    const node = catalog.nodes.find(nameOrId)
    // Whether an ID prefix is unique depends on the whole table.
    this.topics.add(
      node?.node.toLowerCase() === nameOrId ? catalog.nodes.topics.one(node.node) : catalog.nodes.topics.all(),
    )
    return node === undefined || this.#sources.access?.node(node.node) === false ? undefined : node
  }

  /** Returns the first name for an address in the local datacenter, preferring nodes to services. */
  nameOf(address: string): { readonly node: string } | { readonly service: string } | undefined {
    const { access } = this.#sources
    const catalog = this.#catalog('')
    if (catalog === undefined || !this.#isAvailable('', 'address', address)) return undefined
    const node = catalog.nodes.at(address).find(({ node: name }) => access?.node(name) !== false)
    this.topics.add(node === undefined ? catalog.topics.all() : catalog.nodes.topics.all())
    if (node !== undefined) return { node: node.node }
    const service = catalog.services
      .at(address)
      .find(one => access === undefined || canReadInstance(access, one.node, one.name))
    return service === undefined ? undefined : { service: service.name }
  }

  /** Returns a prepared query's result; undefined if there is no such query or it is still running. */
  query(name: string): ResolvedQuery | undefined {
    this.perClient = true
    this.maxAge = 0
    if (this.#sources.queries === undefined) return undefined
    if (this.#fetched.failed) this.unavailable = true
    if (this.#fetched.queries.has(name)) return this.#withoutOwnFailures(this.#fetched.queries.get(name))
    const client = { ...this.#client, ...this.profile.criticalRequest }
    const outcome = this.#sources.queries.resolve(name, client, this.profile.maxStale)
    if (!(outcome instanceof Promise)) return outcome
    this.pendingQueries.set(name, outcome)
    return undefined
  }

  /** Returns the records fetched so far for a name outside the zone; none if no recursors are configured. */
  external(externalName: ExternalName): readonly DnsRecord[] {
    if (!this.profile.recursionAvailable) return []
    this.maxAge = 0
    const known = this.#fetched.names.get(externalKey(externalName))
    if (known === undefined && this.pendingNames.size < maxExternalQuestions)
      this.pendingNames.set(externalKey(externalName), externalName)
    return known ?? []
  }

  /** Memoizes a record, so that the same key returns the same object. */
  once(key: string, make: () => DnsRecord): DnsRecord {
    const known = this.#records.get(key)
    if (known !== undefined) return known
    const record = make()
    this.#records.set(key, record)
    return record
  }

  /** Returns the zone's serial number and marks the answer as time-dependent. */
  serial(): number {
    this.isDated = true
    return serialOf(this.now)
  }

  limitMaxAge(milliseconds: number): void {
    this.maxAge = Math.min(this.maxAge, milliseconds)
  }

  /** Omits own instances that have failed since a result was cached. A check that was critical then is ignored. */
  #withoutOwnFailures(result: ResolvedQuery | undefined): ResolvedQuery | undefined {
    const { fallback } = this.#sources
    if (result === undefined || fallback === undefined || !this.isLocal(result.datacenter ?? '')) return result
    const critical = ({ checks }: Instance): readonly string[] =>
      checks.flatMap(({ id, status }) => (status === 'critical' ? id : []))
    const isStillHealthy = (cached: Instance): boolean =>
      fallback.corrected([cached]).some(now => critical(now).every(id => critical(cached).includes(id)))
    const isStillInService = (cached: Instance): boolean =>
      fallback.corrected([cached]).some(now => !isOutOfService(now.checks))
    return {
      ...result,
      instances: result.instances.filter(one => !fallback.isOwn(one) || isStillHealthy(one)),
      ...(result.critical && {
        critical: result.critical.filter(one => !fallback.isOwn(one) || isStillInService(one)),
      }),
    }
  }

  /** Whether the catalog has the entry. If not, records that it must be fetched. */
  #isAvailable(datacenter: string, kind: ViewKind, name: string): boolean {
    const fetching = this.#fetching(datacenter, kind, name)
    if (fetching !== undefined) this.#substitute(fetching, false)
    return fetching === undefined
  }

  /** Returns undefined if the catalog has the entry, in a state that `allow_stale` and `max_stale` permit. */
  #fetching(datacenter: string, kind: ViewKind, name: string): ViewFetch | undefined {
    const { views } = this.#sources
    const local = this.isLocal(datacenter) ? '' : datacenter
    if (views?.partial(local) !== true) return undefined
    const spareMs = (): number => this.profile.maxStale - views.age(local)
    const key = `${local} ${kind} ${name}`
    const fetched = this.#fetched.views.get(key)
    const ready = fetched === false ? undefined : views.ready(local, kind, name)
    this.limitMaxAge(Math.max(0, Math.min(viewAnswerMaxAgeMs, spareMs())))
    if (ready === true && (fetched === true || spareMs() >= 0)) return undefined
    const recentEnough = async (): Promise<boolean> =>
      (await ready) === true && (spareMs() >= 0 || views.barrier(local))
    return { key, done: ready === undefined ? undefined : recentEnough() }
  }

  /** Returns the agent's own entries if the view will not arrive. They cannot replace a leader's confirmation. */
  #fallback(datacenter: string, { done }: ViewFetch): FallbackEntries | undefined {
    const { fallback } = this.#sources
    const mayUse = this.isLocal(datacenter) && this.profile.maxStale >= 0
    return mayUse && (done === undefined || fallback?.isCutOff === true) ? fallback : undefined
  }

  /** Records that the answer uses the agent's own entries if it has some, and otherwise that it needs the view. */
  #substitute({ key, done }: ViewFetch, hasFallback: boolean): boolean {
    if (hasFallback) {
      this.#usesFallback = true
      this.maxAge = 0
    } else if (done === undefined) this.unavailable = true
    else this.pendingViews.set(key, done)
    return hasFallback
  }

  #catalog(datacenter: string): CatalogReads | undefined {
    const catalog = this.isLocal(datacenter) ? this.#sources.catalog : this.#sources.remote?.(datacenter)
    if (!this.isLocal(datacenter)) this.limitMaxAge(1000)
    if (catalog !== undefined && !catalog.loaded) this.unavailable = true
    return catalog?.loaded === true ? catalog : undefined
  }
}

/**
 * Whether an instance is readable, which requires both permissions. Both are always checked, so that both denials are
 * reported at once.
 */
function canReadInstance(access: DnsAccess, node: string, service: string): boolean {
  const canReadService = access.service(service)
  const canReadNode = access.node(node)
  return canReadService && canReadNode
}
