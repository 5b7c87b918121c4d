import type { Clock } from '../../lib/async/clock.js'
import { hedged } from '../../lib/async/hedged.js'
import { shuffled } from '../../lib/data/shuffled.js'
import type { CatalogReads } from '../api.js'
import { defaultPriority } from '../../model/catalog/service-fields.js'
import { isOutOfService, served, unhealthyState } from '../../model/catalog/serve-critical.js'
import { isGood, select } from '../../model/queries/select.js'
import type { Instance } from '../types.js'
import { resolveQuery } from './lookup.js'
import { nearestFirst, originNode, type QueryOrigin } from './near.js'
import type { PreparedQuery, ServiceQuery } from './types.js'

/** The other datacenters, for failover. */
export interface RemoteDatacenters {
  readonly clock: Clock
  /** Returns their names, nearest first. Those without a live server come last. */
  nearest(): readonly string[]
  /**
   * Runs a query in another datacenter with the token's permissions there. Returns at most `limit` instances (0 for
   * all) in response order, or undefined if no server runs the query. Never rejects.
   */
  remote(
    datacenter: string,
    query: ServiceQuery,
    limit: number,
    token: string,
  ): Promise<readonly Instance[] | undefined>
  /** Returns the tokens to try for a machine that has this token. Omitted without ACLs. */
  readonly tokensOfMachine?: (token: string) => readonly string[]
}

export interface QueryRunner {
  readonly catalog: CatalogReads
  readonly datacenter: string
  /** Returns a number in [0, 1). */
  readonly random: () => number
  /** Omitted if this is the only datacenter. */
  readonly others?: RemoteDatacenters
  /** Whether the caller may read an instance. Defaults to true. */
  readonly sees?: (query: PreparedQuery, instance: Instance) => boolean
  /** The caller's token, for queries that have none of their own. */
  readonly token?: () => string
  /** Whether the caller's token is that of a machine, which can also look up other datacenters in DNS. */
  readonly isMachine?: boolean
}

/**
 * Options for one execution. An empty `near` uses the query's own, `limit` 0 returns all, and `connect` selects only
 * service mesh instances.
 */
export interface QueryRun extends QueryOrigin {
  readonly near: string
  readonly limit: number
  readonly connect: boolean
  /** Requests {@link QueryOutcome.critical}. */
  readonly withCritical?: boolean
  /** Requests all unhealthy instances in {@link QueryOutcome.critical}, even if there are healthy ones. */
  readonly withAllCritical?: boolean
}

/** The result of a query. `ordered` means sorted nearest first. */
export interface QueryOutcome {
  /** The query as executed, with its template rendered. */
  readonly query: PreparedQuery
  readonly instances: readonly Instance[]
  readonly datacenter: string
  readonly failovers: number
  readonly ordered: boolean
  /** The local instances to use as a last resort, without their ignored checks. Omitted if a failover succeeds. */
  readonly critical?: readonly Instance[]
  /** Set if there are no instances, but these datacenters may have some: they were down or rejected the query. */
  readonly failedDatacenters?: readonly string[]
}

/**
 * Executes a query by ID or name, failing over to other datacenters in turn if there are no local results. Returns
 * undefined if the query does not exist, and a promise only on failover.
 * @throws MusterError from {@link resolveQuery}
 */
export function runQuery(
  runner: QueryRunner,
  idOrName: string,
  run: QueryRun,
): QueryOutcome | undefined | Promise<QueryOutcome> {
  const { catalog, datacenter, random, others, sees } = runner
  const query = resolveQuery(catalog, idOrName)
  if (query === undefined) return undefined
  const { service } = query
  const serviceQuery = run.connect ? { ...service, connect: true } : service
  const visible = (all: readonly Instance[]) => (sees === undefined ? all : all.filter(one => sees(query, one)))
  const found = visible(selectForQuery(catalog, serviceQuery, random))
  const origin = originNode(catalog, run.near === '' ? service.near : run.near, run)
  const sorted = (instances: readonly Instance[]): readonly Instance[] =>
    origin === ''
      ? instances
      : nearestFirst(
          instances,
          origin,
          one => one.node.node,
          node => catalog.coordinates.get(node)?.coordinate,
        )
  const needsCritical = run.withAllCritical === true || (run.withCritical === true && found.length === 0)
  const unhealthy = needsCritical ? shuffled(visible(unhealthyInstances(catalog, serviceQuery)), random) : []
  const outcome = {
    query,
    instances: limited(sorted(found), run.limit),
    datacenter,
    failovers: 0,
    ordered: origin !== '',
    ...(unhealthy.length > 0 && { critical: sorted(run.withAllCritical === true ? unhealthy : lastResort(unhealthy)) }),
  }
  const targets = found.length > 0 || others === undefined ? [] : failoverTargets(service, others.nearest())
  return others === undefined || targets.length === 0
    ? outcome
    : failOver(outcome, { ...runner, others }, targets, { query: serviceQuery, limit: run.limit })
}

/** Returns the instances that a query omits only because their checks fail, without the checks that it ignores. */
function unhealthyInstances(catalog: CatalogReads, query: ServiceQuery): readonly Instance[] {
  const ignored = new Set(query.ignoreCheckIds)
  return select(catalog.health.instances(query.service), query, true)
    .filter(({ checks }) => !isOutOfService(checks))
    .map(instance => ({ ...instance, checks: instance.checks.filter(({ id }) => !ignored.has(id)) }))
    .filter(({ checks }) => !checks.every(check => isGood(check, query.onlyPassing)))
}

/** Returns the instances that `serve_critical: true` selects. */
function lastResort(unhealthy: readonly Instance[]): readonly Instance[] {
  const candidates = unhealthy.map(instance => ({ instance, health: unhealthyState(instance.checks), priority: 0 }))
  return served(candidates, true).map(({ instance }) => instance)
}

/** Returns at most `limit` instances (0 for all), by priority and otherwise in their order. */
export function limited(instances: readonly Instance[], limit: number): readonly Instance[] {
  const priorityOf = ({ service }: Instance): number => service.priority ?? defaultPriority
  return limit > 0 ? instances.toSorted((a, b) => priorityOf(a) - priorityOf(b)).slice(0, limit) : instances
}

/** Returns a query's local results in random order. */
export const selectForQuery = (catalog: CatalogReads, query: ServiceQuery, random: () => number): readonly Instance[] =>
  shuffled(select(catalog.health.instances(query.service), query), random)

/** Returns the datacenters to try in order: the nearest N, then the named ones. Skips unknown names. */
export function failoverTargets(
  { failover }: Pick<ServiceQuery, 'failover'>,
  nearest: readonly string[],
): readonly string[] {
  const known = new Set(nearest)
  return [
    ...new Set([
      ...nearest.slice(0, failover.nearestN),
      ...(failover.datacenters ?? []).filter(name => known.has(name)),
    ]),
  ]
}

/**
 * How long a failover waits for one datacenter before it also queries the next, in ms. Client agents give a DNS lookup
 * two seconds, which leaves time to pass two datacenters that are unreachable but not yet listed as failed.
 */
const hedgeMs = 800

async function failOver(
  local: QueryOutcome,
  { others, sees = () => true, token, isMachine = false }: QueryRunner & { readonly others: RemoteDatacenters },
  targets: readonly string[],
  { query, limit }: { readonly query: ServiceQuery; readonly limit: number },
): Promise<QueryOutcome> {
  const own = local.query.token || (token?.() ?? '')
  // Anyone may execute a query, so the token of a query never gets the reach of a machine.
  const tokens = (isMachine && local.query.token === '' ? others.tokensOfMachine?.(own) : undefined) ?? [own]
  const failed = new Set<string>()
  const attempt = async ([position, datacenter]: [number, string]): Promise<QueryOutcome | undefined> => {
    for (const secret of tokens) {
      // With another token, instances that the caller may not read would count toward the limit.
      const all = await others.remote(datacenter, query, secret === own ? limit : 0, secret)
      if (all === undefined) {
        failed.add(datacenter)
        break
      }
      const visible = all.filter(one => sees(local.query, one))
      const instances = limited(visible, limit)
      if (instances.length > 0)
        return { query: local.query, instances, datacenter, failovers: position + 1, ordered: false }
    }
    return undefined
  }
  const found = await hedged(targets.entries(), attempt, { clock: others.clock, delay: hedgeMs })
  const failedDatacenters = targets.filter(name => failed.has(name))
  return found ?? { ...local, failovers: targets.length, ...(failed.size > 0 && { failedDatacenters }) }
}
