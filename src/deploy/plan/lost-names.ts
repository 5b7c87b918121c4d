// Finds the names that resolve now, and would not once some hosts have received a commit.
import { addTo, grouped } from '../../lib/data/grouped.js'
import { memoizeWeakly } from '../../lib/data/memoize.js'
import { sameData } from '../../lib/data/plain-data.js'
import { compareText } from '../../lib/text/text-order.js'
import { isOutOfService } from '../../model/catalog/serve-critical.js'
import { isTemplate, type ServiceQuery } from '../../model/queries/query.js'
import { isGood, select } from '../../model/queries/select.js'
import { lower, namesOf, type DeclaredNames, type DeclaredQuery } from './declared-names.js'
import { Projection, type ProjectedInstance } from './projection.js'
import type { Host, LiveInstance, LiveServices } from './types.js'

export interface LostName {
  /** `SERVICE`, `TAG.SERVICE`, `NAME.query`, or `KEY=VALUE` for a setting */
  readonly name: string
  /** The service, if the name is one of its tags. */
  readonly service?: string
  /** Those that take it away. */
  readonly hosts: readonly Host[]
  /** Where one of their bases declares it, or where the commit changes the setting. */
  readonly origin: string
}

export interface Rollout {
  /** The hosts that get the commit. */
  readonly receiving: readonly Host[]
  /** The hosts that already run it, and those that go on running their bases. */
  readonly done: readonly Host[]
  readonly others: readonly Host[]
  /**
   * Whether an instance counts that does not serve the name yet. Otherwise it counts only as a replacement on a host
   * that takes the name away.
   */
  readonly countsAdditions: boolean
}

/** Returns the services whose instances {@link lostNames} needs. */
export function servicesAtRisk(hosts: readonly Host[]): ReadonlySet<string> {
  const isStricter = hosts.some(({ requiresPassing }) => requiresPassing)
  const atRisk = ({ before, after }: Host): readonly string[] => {
    if (before === undefined) return []
    const unchanged = isStricter ? [...before.instances.values()].map(({ service }) => service) : []
    return [...changedServices(before)(after), ...unchanged]
  }
  return new Set(hosts.flatMap(atRisk))
}

const changedServices = memoizeWeakly((before: DeclaredNames) =>
  memoizeWeakly((after: DeclaredNames): readonly string[] => {
    const services = new Set<string>()
    for (const [key, instance] of before.instances)
      if (!sameData({ ...instance, origin: '' }, { ...after.instances.get(key), origin: '' }))
        services.add(instance.service)
    for (const [name, declared] of before.queries)
      for (const { query } of [declared, after.queries.get(name) ?? declared])
        if (!isTemplate(query)) services.add(lower(query.service.service))
    return [...services]
  }),
)

/** Leaves out the tags of a service that is lost as a whole. */
export function lostNames(rollout: Rollout, live: LiveServices): readonly LostName[] {
  const search = new Search(rollout, live)
  const lost = [...search.services].flatMap(service => search.lostNamesOf(service))
  return [...settingsLostBy(rollout.receiving), ...lost, ...search.lostQueries()].sort((a, b) =>
    compareText(a.name, b.name),
  )
}

/** The clients of an agent may know no other one, so it does not matter which hosts retain a setting. */
export function settingsLostBy(hosts: readonly Host[]): readonly LostName[] {
  const all = hosts.flatMap(host => host.lostSettings.map(setting => ({ ...setting, host })))
  return [...grouped(all, ({ name }) => name)].map(([name, same]) => ({
    name,
    hosts: same.map(({ host }) => host),
    origin: same[0]?.origin ?? '',
  }))
}

type Selector = <Instance extends LiveInstance>(instances: readonly Instance[]) => readonly Instance[]

const serviceOf = ({ service }: LiveInstance): string => lower(service.name)

const queriesOf = (hosts: readonly Host[], side: 'before' | 'after') =>
  hosts.flatMap(host => [...(host[side]?.queries ?? [])])

const hasFailover = ({ failover }: ServiceQuery): boolean => failover.nearestN + (failover.datacenters?.length ?? 0) > 0

class Search {
  readonly services: ReadonlySet<string>
  readonly #rollout: Rollout
  readonly #live: LiveServices
  readonly #projection: Projection
  /** The receiving hosts that would no longer serve an instance with a warning. */
  readonly #stricter: readonly Host[]
  /** By service. */
  readonly #now: ReadonlyMap<string, readonly LiveInstance[]>
  readonly #later: ReadonlyMap<string, readonly ProjectedInstance[]>

  constructor(rollout: Rollout, live: LiveServices) {
    const { receiving, done, others } = rollout
    this.#rollout = rollout
    this.#live = live
    this.#stricter = receiving.filter(({ requiresPassing }) => requiresPassing)
    this.services = servicesAtRisk([...receiving, ...done, ...others])
    this.#projection = new Projection(receiving, this.services)
    this.#now = grouped(live.instances, serviceOf)
    this.#later = grouped(this.#projection.of(live.instances), serviceOf)
  }

  lostNamesOf(service: string): readonly LostName[] {
    const { onlyPassing, servesCritical } = this.#live
    const isHealthy = ({ checks }: LiveInstance): boolean => checks.every(check => isGood(check, onlyPassing))
    const isServed = (one: LiveInstance): boolean =>
      servesCritical(service) ? !isOutOfService(one.checks) : isHealthy(one)
    const stricter = onlyPassing || servesCritical(service) ? [] : this.#stricter
    const healthyLater: Selector = all =>
      all.filter(({ checks }) => checks.every(check => isGood(check, onlyPassing || stricter.length > 0)))
    const now = byName((this.#now.get(service) ?? []).filter(isServed))
    const later = byName(this.#later.get(service) ?? [])
    const lost = [...now].flatMap(([name, serving]): LostName | [] => {
      const loss = this.#loss(serving, later.get(name) ?? [], healthyLater, healthyLater(serving), stricter)
      return loss === undefined ? [] : { name, ...(name !== service && { service }), ...loss }
    })
    return lost.some(({ name }) => name === service) ? lost.filter(({ name }) => name === service) : lost
  }

  lostQueries(): readonly LostName[] {
    const { receiving, done, others } = this.#rollout
    const now = new Map([...queriesOf([...receiving, ...others], 'before'), ...queriesOf(done, 'after')])
    const later = new Map([...queriesOf(others, 'before'), ...queriesOf([...done, ...receiving], 'after')])
    return [...now].flatMap(([name, declared]): LostName | [] => {
      const editors = receiving.filter(
        ({ before, after }) => !sameData(before?.queries.get(name)?.query, after.queries.get(name)?.query),
      )
      const hosts = this.#takersOfQuery(declared, later.get(name), editors)
      const declaring = [...hosts, ...receiving, ...others, ...done].find(({ before }) => before?.queries.has(name))
      const { origin } = declaring?.before?.queries.get(name) ?? declared
      return hosts.length === 0 ? [] : { name, hosts, origin: declaring?.sourceOf(origin) ?? origin }
    })
  }

  /** Returns no hosts unless the query is lost. */
  #takersOfQuery(
    { query }: DeclaredQuery,
    later: DeclaredQuery | undefined,
    editors: readonly Host[],
  ): readonly Host[] {
    const selected = (service: ServiceQuery) => select(this.#now.get(lower(service.service)) ?? [], service)
    const serving = selected(query.service)
    // What a template or a failover finds is unknown here, so such a query counts as used.
    const mayResolve = serving.length > 0 || isTemplate(query) || hasFailover(query.service)
    if (later === undefined) return mayResolve ? editors : []
    const { service } = later.query
    if (!mayResolve || isTemplate(later.query) || (serving.length === 0 && hasFailover(service))) return []
    const candidates = select(this.#later.get(lower(service.service)) ?? [], service, true)
    return this.#loss(serving, candidates, all => select(all, service), selected(service), editors)?.hosts ?? []
  }

  /**
   * Returns the hosts that take a name away, if no healthy instance would remain.
   * @param serving the instances that serve it now
   * @param candidates those that would match it later, healthy or not
   * @param proven the live instances that are known to be able to serve it later
   */
  #loss(
    serving: readonly LiveInstance[],
    candidates: readonly ProjectedInstance[],
    healthy: Selector,
    proven: readonly LiveInstance[],
    editors: readonly Host[] = [],
  ): Pick<LostName, 'hosts' | 'origin'> | undefined {
    const remaining = new Set(candidates.map(({ live }) => live))
    const sources = serving.filter(one => !remaining.has(one)).map(one => this.#projection.sourceOf(one))
    const hosts = new Set([...sources.flatMap(source => source.hosts), ...editors])
    if (hosts.size === 0) return undefined
    const provenSet = new Set<LiveInstance | undefined>(proven)
    const counts = (one: ProjectedInstance): boolean =>
      this.#rollout.countsAdditions || provenSet.has(one.live) || one.hosts.some(host => hosts.has(host))
    if (healthy(candidates).some(counts)) return undefined
    return { hosts: [...hosts], origin: sources.find(({ origin }) => origin !== undefined)?.origin ?? '' }
  }
}

function byName<Instance extends LiveInstance>(instances: readonly Instance[]): ReadonlyMap<string, Instance[]> {
  const names = new Map<string, Instance[]>()
  for (const one of instances) for (const name of namesOf(one.service.name, one.service.tags)) addTo(names, name, one)
  return names
}
